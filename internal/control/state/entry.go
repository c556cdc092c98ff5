package state

// System is the actor of entries that the control plane writes on its own.
const System = "control"
