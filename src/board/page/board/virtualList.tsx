/** A long list of which only the part in view is rendered. Heights are measured as they appear. */
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useReducer, useRef, useState } from 'preact/hooks';

const GAP = 8;
const HEIGHT_GUESS = 74;
/** Pixels that are rendered above and below the viewport, so that scrolling shows no gaps. */
const MARGIN = 400;
/** Scrolling renders again after this many pixels. */
const STEP = 200;

interface Props<T> {
  readonly label: string;
  readonly items: readonly T[];
  /**
   * The id of the dragged item. It stays rendered, since removing its element would end a touch.
   */
  readonly pinned: string | null;
  readonly children: (item: T) => ComponentChildren;
}

export function VirtualList<T extends { readonly id: string }>(props: Props<T>) {
  const { items, pinned, label } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const heights = useRef(new Map<string, number>()).current;
  /** Null until the user scrolls. Until then, only one item below the viewport is rendered. */
  const [scrolled, setTop] = useState<number | null>(null);
  const [viewHeight, setViewHeight] = useState(innerHeight);
  const [, renderAgain] = useReducer<number, void>((times) => times + 1, 0);

  const top = scrolled ?? 0;
  const bottom = viewHeight + (scrolled === null ? HEIGHT_GUESS : top + STEP + MARGIN);
  const tops: number[] = [];
  const shown: { readonly item: T; readonly index: number; readonly from: number }[] = [];
  let end = 0;
  items.forEach((item, index) => {
    const isNear = end < bottom && end > top - MARGIN - HEIGHT_GUESS;
    if (isNear || item.id === pinned) shown.push({ item, index, from: end });
    tops.push(end);
    end += (heights.get(item.id) ?? HEIGHT_GUESS) + GAP;
  });

  // Reuses the items' elements while the props are the same, so that Preact skips rendering them.
  const last = useRef({ props, elements: new Map<T, ComponentChildren>() });
  const known = last.current.props === props ? last.current.elements : null;
  const elements = new Map(
    shown.map(({ item }) => [item, known?.get(item) ?? props.children(item)]),
  );
  last.current = { props, elements };

  useLayoutEffect(() => {
    let isMeasured = true;
    for (const element of scroller.current!.querySelectorAll<HTMLElement>('li')) {
      const { id = '' } = element.dataset;
      if (heights.get(id) === element.offsetHeight) continue;
      heights.set(id, element.offsetHeight);
      isMeasured = false;
    }
    if (!isMeasured) renderAgain();
  });

  // Adjusts the scroll position when cards above the viewport change, so visible cards don't jump.
  const anchor = useRef({ id: '', top: 0 });
  useLayoutEffect(() => {
    const element = scroller.current!;
    const index = items.findIndex(({ id }) => id === anchor.current.id);
    const moved = index < 0 ? 0 : tops[index]! - anchor.current.top;
    if (moved !== 0 && element.scrollTop > 0) element.scrollTop += moved;
    const { scrollTop } = element;
    const first = tops.findIndex((from) => from >= scrollTop);
    anchor.current = { id: items[first]?.id ?? '', top: tops[first] ?? 0 };
  });

  useEffect(() => {
    let width = scroller.current!.clientWidth;
    const observer = new ResizeObserver(() => {
      const element = scroller.current;
      if (element === null) return;
      setViewHeight(element.clientHeight);
      if (element.clientWidth === width) return;
      width = element.clientWidth;
      heights.clear();
      renderAgain();
    });
    observer.observe(scroller.current!);
    return () => observer.disconnect();
  }, []);

  return (
    <div
      class="scroller"
      ref={scroller}
      onScroll={({ currentTarget }) => setTop(Math.floor(currentTarget.scrollTop / STEP) * STEP)}
    >
      <ul aria-label={label} style={{ height: `${end}px` }}>
        {shown.map(({ item, index, from }) => (
          <li
            key={item.id}
            data-id={item.id}
            aria-setsize={items.length}
            aria-posinset={index + 1}
            style={{ top: `${from}px` }}
          >
            {elements.get(item)}
          </li>
        ))}
      </ul>
    </div>
  );
}
