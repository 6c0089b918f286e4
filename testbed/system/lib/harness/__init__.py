"""Runs Lockstep or a real Pacemaker on hosts out of namespaces, for the story player and the scorer of the tools."""
