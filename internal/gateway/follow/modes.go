package follow

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"andon/internal/lib/durable"
	"andon/order"
)

// modesFile holds a modeHistory. A gateway that has always enforced has none.
const modesFile = "modes.json"

// modeHistory has the changes of gateway.mode that the control plane has not recorded yet.
type modeHistory struct {
	Mode    string             `json:"mode"` // of the last process; "" means order.ModeEnforce
	Changes []order.ModeChange `json:"changes,omitempty"`
}

// start notes the mode of a new process, and reports whether it is a change.
func (h *modeHistory) start(process order.ModeChange) bool {
	if cmp.Or(h.Mode, order.ModeEnforce) == process.Mode {
		return false
	}
	h.Mode = process.Mode
	h.Changes = append(h.Changes, process)
	for len(h.Changes) > order.MaxModeChanges {
		// Modes alternate, so this joins the first two periods in observe mode. No such time goes unreported.
		between := 1
		if h.Changes[0].Mode == order.ModeEnforce {
			between = 2
		}
		h.Changes = slices.Delete(h.Changes, between, between+2)
	}
	return true
}

// noteMode stores the mode of this process if it has changed. It runs before the gateway serves a request.
func (a *Agent) noteMode() {
	data, err := os.ReadFile(filepath.Join(a.cfg.Data, modesFile))
	if err == nil {
		err = json.Unmarshal(data, &a.modes)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.log.Error("cannot read the gateway's earlier modes, so the audit log may lack a change of mode", "error", err)
		a.modes = modeHistory{}
		defer a.storeModes()
	}
	process := order.ModeChange{Boot: a.cfg.Boot, Mode: cmp.Or(a.cfg.Mode, order.ModeEnforce), At: time.Now().UTC()}
	if a.modes.start(process) {
		a.storeModes()
	}
}

// forgetModeChanges drops the changes up to the one that the control plane has recorded last.
func (a *Agent) forgetModeChanges(boot string) {
	last := slices.IndexFunc(a.modes.Changes, func(c order.ModeChange) bool { return c.Boot == boot })
	if last >= 0 {
		a.modes.Changes = a.modes.Changes[last+1:]
		a.storeModes()
	}
}

func (a *Agent) storeModes() {
	data, err := json.Marshal(a.modes)
	if err == nil {
		path := filepath.Join(a.cfg.Data, modesFile)
		err = durable.Bound(path, func() error { return durable.WriteFile(path, data, 0o600) })
	}
	if err != nil {
		a.log.Error("cannot store the gateway's mode, so the audit log may lack a change of mode if the gateway restarts", "error", err)
	}
}
