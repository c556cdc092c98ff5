package console

import (
	"net/url"

	"andon/api"
)

// ledgerData is a page of the ledger, and the witnesses that have cosigned it.
type ledgerData struct {
	api.Log
	api.Witnesses
	Filter *filter
}

func (v *visit) ledger() error {
	f := v.filtered("Who, what or why", selection{Name: "kind", Values: []string{"all", "correction", "decision", "approval", "incident", "plan", "key", "operator"}})
	q := url.Values{"limit": {"100"}}
	command := []string{"log"}
	if kind := f.value("kind"); kind != "all" {
		q.Set("type", kind)
		command = append(command, "--type", kind)
	}
	v.search(f, q, command)
	list, err := get[api.Log](v, "/log?"+q.Encode())
	if err != nil {
		return err
	}
	seen, err := get[api.Witnesses](v, "/ledger/witnesses")
	if err != nil {
		return err
	}
	return v.show("ledger", "ledger", "Ledger", &ledgerData{list, seen, f})
}

// Vouching returns how many witnesses have signed the ledger as it is now or was, and up to which
// entry all of them have.
func (d *ledgerData) Vouching() (v struct {
	Count int
	Upto  uint64
}) {
	for _, w := range d.Witnesses.Witnesses {
		if w.Size > 0 && w.Alarm == "" {
			if v.Count++; v.Count == 1 || w.Size < v.Upto {
				v.Upto = w.Size
			}
		}
	}
	return v
}

// Alarms returns what witnesses say against the ledger.
func (d *ledgerData) Alarms() (out []string) {
	for _, f := range d.Forks {
		out = append(out, f.Says)
	}
	for _, w := range d.Witnesses.Witnesses {
		if w.Alarm != "" {
			out = append(out, w.Name+": "+w.Alarm)
		}
	}
	return out
}
