// Package controlconfig has the settings of a control plane that the configuration file fills in, and their
// checks. It is outside internal/control so that a command can read the configuration without depending on the
// control plane.
package controlconfig

// DefaultCacheMemory is how many bytes of recently read history stay in memory unless the operator sets a limit.
const DefaultCacheMemory = 32 << 20
