package controlconfig

import "time"

// DefaultRequestsKeep is the default of control.requests.keep.
const DefaultRequestsKeep = 90 * 24 * time.Hour

// Requests has the settings control.requests. Without a store, request records stay on the gateways.
type Requests struct {
	Store        string // ClickHouse's URL, which may contain the password
	PasswordFile string
	Keep         time.Duration // 0: DefaultRequestsKeep
}
