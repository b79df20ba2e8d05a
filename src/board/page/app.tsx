/** The root component: navigation tabs, offline status, the current view, open card and notices. */
import { useEffect } from 'preact/hooks';

import type { WorkspaceInfo } from '../api.js';
import { BoardView } from './board/boardView.js';
import { CardPanel } from './card/cardPanel.js';
import { linkTo, pageState } from './data/address.js';
import { connectionStateStore } from './data/connection.js';
import { useQuery } from './data/query.js';
import { currentWorkspace } from './data/signedIn.js';
import { useStore } from './data/store.js';
import { ConflictsView } from './card/conflicts.js';
import { DeviceDialog } from './device/deviceDialog.js';
import { DeviceStatus } from './device/deviceStatus.js';
import { SignedOut } from './device/signedOut.js';
import { StorageBar } from './device/storageBar.js';
import { ActivityView } from './history/activityView.js';
import { NotesView } from './notes/notesView.js';
import { QuestionDialog } from './parts/questionDialog.js';
import { Icon } from './parts/icons.js';
import { Menu } from './parts/menu.js';
import { NoticeList } from './parts/noticeList.js';
import { TroubleBar } from './parts/troubleBar.js';
import { PeopleView } from './people/peopleView.js';
import { ClaimsAndJobsView } from './work/workView.js';

const TABS = [
  ['board', 'Board'],
  ['notes', 'Notes'],
  ['activity', 'Activity'],
  ['work', 'Work'],
  ['people', 'People'],
] as const;

export function App() {
  const { data: info } = useQuery<WorkspaceInfo>('workspace', (event) => 'people' in event);
  const shown = useStore(pageState);
  const state = useStore(connectionStateStore);
  useEffect(() => {
    if (info === undefined) return;
    document.title = info.name;
    currentWorkspace.set(info);
  }, [info]);
  const mayWrite = info?.rights.write ?? false;
  if (state === 'signed out') return <SignedOut />;
  return (
    <>
      <header class="top">
        <strong class="workspace cut" dir="auto">
          {info?.name}
        </strong>
        <nav aria-label="Views">
          {TABS.map(([view, label]) => (
            <a
              aria-current={shown.view === view ? 'page' : undefined}
              {...linkTo({ view, card: '' })}
            >
              <Icon name={view} />
              {label}
            </a>
          ))}
        </nav>
        <div role="status">
          <DeviceStatus />
        </div>
      </header>
      {shown.card === '' && <StorageBar />}
      <TroubleBar />
      <div class={`views shows-${shown.view}${shown.card === '' ? '' : ' has-panel'}`}>
        {shown.view === 'board' && <BoardView pageState={shown} info={info} />}
        {shown.view === 'work' && <ClaimsAndJobsView filter={shown.jobs} info={info} />}
        {shown.view === 'people' && (
          <PeopleView who={shown.who} mayPair={info?.rights.pair ?? false} />
        )}
        {shown.view === 'notes' && <NotesView pageState={shown} mayWrite={mayWrite} />}
        {shown.view === 'activity' && <ActivityView mayUndo={mayWrite} />}
        {shown.view === 'conflicts' && <ConflictsView isLocked={!mayWrite} />}
        {shown.card !== '' && <CardPanel key={shown.card} id={shown.card} info={info} />}
      </div>
      <Menu />
      <QuestionDialog />
      <DeviceDialog />
      <NoticeList />
    </>
  );
}
