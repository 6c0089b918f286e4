"""Which actions have to wait for which: read from the graphs of the transitions that a real Pacemaker went through."""

from xml.etree import ElementTree

from lab.trace import interval


def of_graphs(texts):
    """A function that says whether a call has to wait for an earlier one."""
    pairs = set()
    for text in texts:
        pairs |= pairs_of(ElementTree.fromstring(text))
    return lambda first, second: any((one, other) in pairs for one in names(first) for other in names(second))


def names(call):
    """What a graph can call it."""
    given = call.environment
    if call.kind == "fence":
        return (
            [("fence", given.get("nodename"))]
            if call.action in ("on", "off", "reboot")
            else [(call.node, call.name, "start", 0, "")]
        )
    if call.kind == "alert":
        return []
    notified = given.get("CRM_meta_notify_type", "") + given.get("CRM_meta_notify_operation", "")
    return [(call.node, call.name, call.action, interval(call), notified if call.action == "notify" else "")]


def pairs_of(graph):
    actions, waits = {}, {}
    for synapse in graph.iter("synapse"):
        inputs = {trigger[0].get("id") for trigger in synapse.iter("trigger") if len(trigger)}
        for action in synapse.find("action_set"):
            actions[action.get("id")] = name(action)
            waits[action.get("id")] = inputs
    pairs = set()
    for last, called in actions.items():
        if called is None:
            continue
        seen, left = set(), [last]
        while left:
            for before in waits.get(left.pop(), ()):
                if before not in seen:
                    seen.add(before)
                    left.append(before)
        pairs |= {(actions[before], called) for before in seen if actions.get(before)}
    return pairs


def name(action):
    if action.tag == "crm_event" and action.get("operation") == "stonith":
        return "fence", action.get("on_node")
    resource = action.find("primitive")
    if action.tag != "rsc_op" or resource is None:
        return None
    given = action.find("attributes").attrib
    notified = given.get("CRM_meta_notify_type", "") + given.get("CRM_meta_notify_operation", "")
    task = action.get("operation")
    return (
        action.get("on_node"),
        resource.get("id"),
        task,
        int(given.get("CRM_meta_interval", 0)),
        notified if task == "notify" else "",
    )
