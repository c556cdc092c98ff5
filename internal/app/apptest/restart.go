package apptest

import (
	"time"

	"andon/internal/app"
)

// RestartControl stops the control plane, and starts it again with the same data.
func (in *Installation) RestartControl() {
	in.t.Helper()
	in.EditControlData(func(string) {})
}

// EditControlData stops the control plane, lets edit change its data folder, and starts it again.
func (in *Installation) EditControlData(edit func(folder string)) {
	in.t.Helper()
	in.StopControl()
	edit(in.control.cfg.Data)
	in.StartControl(0)
}

// ChangeControlToken restarts the control plane with another control.token.
func (in *Installation) ChangeControlToken(token string) {
	in.t.Helper()
	in.EditControlData(func(string) { in.control.cfg.Control.Token = token })
}

// StopControl shuts the control plane down until StartControl.
func (in *Installation) StopControl() { in.stopProcess(in.control) }

// StartControl starts the stopped control plane with the same data. Its ledger and its policy are dated by a clock that
// is ahead by clockLead. Certificates and timers keep the true time.
func (in *Installation) StartControl(clockLead time.Duration) {
	in.t.Helper()
	in.StartControlWithClock(func() time.Time { return time.Now().Add(clockLead) })
}

// StartControlWithClock is StartControl with any clock.
func (in *Installation) StartControlWithClock(now func() time.Time) {
	in.t.Helper()
	in.control = in.newProcess(ControlHost, in.control.cfg, app.Control)
	unwrapApp(in.control).Now = now
	in.failOnError(in.control.Start(in.t.Context()))
}
