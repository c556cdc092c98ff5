package app

import "andon/internal/gateway"

// SetVersion sets the version that gateways of this process report to the control plane. It must
// be called before one starts.
func SetVersion(version string) { gateway.Version = version }
