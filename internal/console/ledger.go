package console

import (
	"io"
	"net/url"
	"strings"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func ledgerRoutes() []route {
	return []route{
		{"GET /ledger", (*visit).ledger},
		{"POST /ledger/verify", postVerify},
	}
}

// ledgerData is a page of the ledger, and the witnesses that have cosigned it.
type ledgerData struct {
	api.Log
	api.Witnesses
	Filter     *filter
	Checkpoint string // the text that is signed: name of the ledger, number of entries, root hash
	Unsigned   string // why there is no checkpoint
	PublicKey  string
	Verified   api.LedgerVerification
	Store      *api.StoreRetention // nil without ClickHouse
}

// checkpoint returns the text of the ledger's checkpoint, without the signatures.
func checkpoint(v *visit) (string, error) {
	resp, err := ops.Call(ops.GetCheckpoint).Message.Open(v.r.Context(), v.client())
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	signed, err := io.ReadAll(resp.Body)
	text, _, _ := strings.Cut(string(signed), "\n\n")
	return text, err
}

func (v *visit) ledger() error {
	f := v.filtered("Operator, event or reason", selection{Name: "kind", Values: []string{"all", "correction", "decision", "approval", "incident", "plan", "key", "operator"}})
	q := url.Values{"limit": {"50"}}
	command := []string{"ledger", "log"}
	if kind := f.value("kind"); kind != "all" {
		q.Set("type", kind)
		command = append(command, "--type", kind)
	}
	v.search(f, q, command)
	list, err := fetch(v, ops.Call(ops.GetLog).WithQuery(q))
	if err != nil {
		return err
	}
	seen, err := fetch(v, ops.Call(ops.ListWitnesses))
	if err != nil {
		return err
	}
	d := &ledgerData{Log: list, Witnesses: seen, Filter: f}
	d.Verified, err = fetch(v, ops.Call(ops.GetLedgerVerification))
	if err != nil {
		return err
	}
	if d.Checkpoint, err = checkpoint(v); err != nil { // the entries can be read without it
		d.Unsigned = err.Error()
	}
	if l, err := fetch(v, ops.Call(ops.GetLedger)); err == nil { // or without the key
		d.PublicKey = l.Key
	}
	if retention, err := fetch(v, ops.Call(ops.GetRetention).With("class", "requests")); err == nil {
		d.Store = retention.Store
	}
	return v.show("ledger", "ledger", "Audit log", d)
}

// postVerify has the control plane verify its ledger. The page shows how far that is.
func postVerify(v *visit) error {
	if _, err := send(v, ops.Call(ops.VerifyLedger)); err != nil {
		return err
	}
	return v.goTo("/ledger")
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

// Alarms returns what witnesses and the last verification say against the ledger.
func (d *ledgerData) Alarms() (out []string) {
	if last := d.Verified.Last; last != nil && last.FirstBad != nil {
		out = append(out, "The first bad entry is "+words.Number(*last.FirstBad)+": "+last.Detail)
	} else if last != nil && last.Fault != "" {
		out = append(out, capital(last.Detail))
	}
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
