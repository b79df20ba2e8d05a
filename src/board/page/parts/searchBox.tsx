/** An input whose text is part of the page's address. It waits for a pause in the typing. */
import { useEffect, useState } from 'preact/hooks';

import { navigateTo, pageState } from '../data/address.js';
import { Icon } from './icons.js';

const TYPING_MS = 150;

interface Props {
  readonly part: 'filter' | 'search' | 'who' | 'jobs';
  readonly label: string;
  readonly placeholder: string;
  /** The id of a `datalist` with suggestions. */
  readonly list?: string;
}

export function SearchBox({ part, label, placeholder, list }: Props) {
  const [typed, setTyped] = useState(pageState.get()[part]);
  // Updates the input when the Back button or a link changes the address.
  useEffect(() => {
    const update = (): void => setTyped(pageState.get()[part]);
    addEventListener('popstate', update);
    return () => removeEventListener('popstate', update);
  }, []);
  useEffect(() => {
    const timer = setTimeout(() => {
      if (typed !== pageState.get()[part]) navigateTo({ [part]: typed }, { replace: true });
    }, TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <label class="search">
      <Icon name="filter" />
      <input
        type="search"
        aria-label={label}
        placeholder={placeholder}
        list={list}
        dir="auto"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={typed}
        onInput={({ currentTarget }) => setTyped(currentTarget.value)}
      />
    </label>
  );
}
