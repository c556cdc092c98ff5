package apptest

import "andon/internal/app"

// RestartControl stops the control plane, and starts it again with the same data.
func (in *Installation) RestartControl() {
	in.t.Helper()
	old := in.control
	in.stopProcess(old)
	in.control = in.startProcess(ControlHost, old.cfg, app.Control)
	in.control.OperatorToken = old.OperatorToken // Only the first start creates one.
}
