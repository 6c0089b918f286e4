// Commands that the page can carry out itself: those that it offers as buttons, too.

/** Each command, with the operation of the page that does the same. */
const COMMANDS = [
  [/^lockstep resource (cleanup|clear|manage|restart) (\S+)$/, ([, operation, target]) => ({ operation, target })],
  [/^lockstep resource enable (\S+)$/, ([, target]) => ({ operation: "start", target })],
  [/^lockstep resource disable (\S+)$/, ([, target]) => ({ operation: "stop", target })],
  [/^lockstep node (online|standby|ready) (\S+)$/, ([, operation, target]) => ({ operation, target })],
  [/^lockstep cluster restart --cancel$/, () => ({ operation: "cancel" })],
  [/^lockstep option unset (\S+)$/, ([, target]) => ({ operation: "unset", target })],
];

/** The operation that does the same as a command, if there is one. */
export function operationOf(command) {
  for (const [pattern, operation] of COMMANDS) {
    const found = command.match(pattern);
    if (found) return operation(found);
  }
  return null;
}
