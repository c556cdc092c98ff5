package apptest

import "andon/internal/app"

// RestartControl stops the control plane, and starts it again with the same data.
func (in *Installation) RestartControl() {
	in.t.Helper()
	in.EditControlData(func(string) {})
}

// EditControlData stops the control plane, lets edit change its data folder, and starts it again.
func (in *Installation) EditControlData(edit func(folder string)) {
	in.t.Helper()
	old := in.control
	in.stopProcess(old)
	edit(old.cfg.Data)
	in.control = in.startProcess(ControlHost, old.cfg, app.Control)
	in.control.OperatorToken = old.OperatorToken // Only the first start creates one.
}
