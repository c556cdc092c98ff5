package app

import "context"

// Attend lets commands on this machine find the App and reload its configuration, until ctx ends.
// Wait for the returned channel before calling Stop.
func (a *App) Attend(ctx context.Context) (ended <-chan struct{}) {
	a.announce()
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.until(ctx, tryControlEvery)
	}()
	return done
}

// BusURL is the address of the embedded bus; "" if it does not listen in this process.
func (a *App) BusURL() string {
	if a.server == nil || a.server.Addr() == "" {
		return ""
	}
	return a.server.URL()
}

// ConsoleURL returns an address that logs any browser on this machine in as the first operator, until
// Stop; "" if the control plane is not in this process.
func (a *App) ConsoleURL() string {
	if a.control == nil {
		return ""
	}
	return a.ControlURL() + a.control.LocalLink(firstOperator, true)
}
