/** Icons on a 16 by 16 grid. Screen readers skip them, so the parent element needs a label. */
const PATHS = {
  board: 'M2.5 3.5h3v9h-3zM6.5 3.5h3v6h-3zM10.5 3.5h3v4h-3z',
  work: 'M8 2.5a5.5 5.5 0 1 0 0 11a5.5 5.5 0 0 0 0-11zM8 5v3l2 1.5',
  people:
    'M6 7.5a2.25 2.25 0 1 0 0-4.5a2.25 2.25 0 0 0 0 4.5zM2 13c0-2.5 1.7-3.7 4-3.7s4 1.2 4 3.7M10.5 3.2a2.2 2.2 0 0 1 0 4.2M12 9.7c1.3.5 2 1.6 2 3.3',
  close: 'M4 4l8 8M12 4l-8 8',
  add: 'M8 3.5v9M3.5 8h9',
  move: 'M3 8h9.5M9 4.5L12.5 8L9 11.5',
  more: 'M3.5 8h.01M8 8h.01M12.5 8h.01',
  blocked: 'M8 2.5a5.5 5.5 0 1 0 0 11a5.5 5.5 0 0 0 0-11zM4.2 11.8l7.6-7.6',
  conflict: 'M8 2.8l5.7 10h-11.4zM8 6.5v3M8 11.3v.01',
  claim: 'M4 7.5h8v5.5h-8zM5.7 7.5v-2a2.3 2.3 0 0 1 4.6 0v2',
  filter: 'M7 2.5a4.5 4.5 0 1 0 0 9a4.5 4.5 0 0 0 0-9zM10.3 10.3l3.2 3.2',
  date: 'M3 4h10v9h-10zM3 7h10M5.5 2.5v2.5M10.5 2.5v2.5',
  tick: 'M4 8.5l2.6 2.6l5.4-6',
  open: 'M6 4l4 4l-4 4',
} as const;

export function Icon({ name }: { name: keyof typeof PATHS }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

interface IconButtonProps {
  readonly icon: keyof typeof PATHS;
  readonly label: string;
  readonly title?: string;
  readonly onClick: () => void;
}

export function IconButton({ icon, label, title, onClick }: IconButtonProps) {
  return (
    <button type="button" class="icon-only" aria-label={label} title={title} onClick={onClick}>
      <Icon name={icon} />
    </button>
  );
}

/** A ring that shows how far along a status is: empty if `part` is 0, and a tick if it is 1. */
export function ProgressRing({ part }: { part: number }) {
  if (part >= 1) {
    return (
      <svg class="progress is-done" viewBox="0 0 16 16" aria-hidden="true">
        <circle cx="8" cy="8" r="6.75" />
        <path d="M5 8.3l2.1 2.1l4-4.4" />
      </svg>
    );
  }
  // The stroke of a small ring fills the disc inside the outer one.
  const length = 2 * Math.PI * 2;
  return (
    <svg class="progress" viewBox="0 0 16 16" aria-hidden="true">
      <circle cx="8" cy="8" r="6" />
      {part > 0 && (
        <circle
          class="filled"
          cx="8"
          cy="8"
          r="2"
          stroke-dasharray={`${part * length} ${length}`}
          transform="rotate(-90 8 8)"
        />
      )}
    </svg>
  );
}
