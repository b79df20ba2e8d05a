types:
  task:
    match: tasks/*.md
    fields:
      labels: {type: set}
      votes: {type: counter}
