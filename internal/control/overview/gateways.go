package overview

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const (
	credentialSoon  = 7 * 24 * time.Hour // how long before its expiry a gateway's credential is listed
	certificateSoon = 30 * 24 * time.Hour
	authoritySoon   = 180 * 24 * time.Hour
)

// listDownGateways returns the problems that no gateway is left and that gateways keep crashing. Their alerts come from
// the same ledger entries.
func listDownGateways(s *state.State) (items []api.WaitingItem) {
	add := func(kind *problem.Kind, id string, trouble entry.GatewayBody) {
		items = append(items, api.WaitingItem{
			Kind:   kind.Name,
			ID:     id,
			Late:   true,
			Says:   words.Capital(trouble.Text()),
			Action: kind.List,
			Route:  ops.ListPoints.Spec.RequestLine(),
		})
	}
	if missed := s.ListTroubled(entry.TroubleNoneLeft); len(missed) > 0 {
		add(problem.NoGateway, "", entry.GatewayBody{About: entry.TroubleNoneLeft, Gateways: missed})
	}
	for _, name := range s.ListTroubled(entry.TroubleCrashing) {
		add(problem.Crashing, name, entry.GatewayBody{About: entry.TroubleCrashing, Gateways: []string{name}})
	}
	return items
}

// gateways are gateways in trouble.
func (m *maker) gateways() (out []api.WaitingItem) {
	out = slices.Concat(m.downGateways, listOverloads(m.out.Points))
	restored := slices.ContainsFunc(m.out.Waiting, func(t api.WaitingItem) bool { return t.Kind == problem.Backup.Name })
	for _, p := range m.out.Points {
		t := api.WaitingItem{
			Kind:   problem.Gateway.Name,
			ID:     p.Name,
			Action: words.ListGateways.With(),
			Route:  ops.ListPoints.Spec.RequestLine(),
		}
		switch {
		case p.RefusesKey:
			t.Says, t.Late = "Gateway "+p.Name+" reports an error: "+p.Error, true
			t.Action = words.ListSigningKeys.With()
			t.Route = ops.ListSigningKeys.Spec.RequestLine()
		case p.Foreign && restored:
			t.Says, t.Late = "Gateway "+p.Name+" enforces corrections that the restored backup lacks, and may miss new ones", true
			setEffect(&t, t.Says, ". ", "The gateway reports: "+p.Error)
		case p.Foreign:
			t.Says, t.Late = "Gateway "+p.Name+" enforces corrections that this control plane has no record of. If this persists, the control plane's data folder is new or outdated, so restore a backup", true
			t.Action = words.RestoreBackup.New().Switch("help")
			setEffect(&t, t.Says, ". ", "The gateway reports: "+p.Error)
		case p.Error != "" && m.listedFork(&p):
			continue
		case p.UpstreamsDown && p.State != "stale": // It is not late, so the case about the outage comes first.
			t.Says = "Gateway " + p.Name + " reports an error: " + p.Error
		case p.Error != "":
			t.Says, t.Late = "Gateway "+p.Name+" reports an error: "+p.Error, true
			if p.Error == p.SplitView {
				t.Action = words.ListWitnesses.With()
				t.Route = ops.ListWitnesses.Spec.RequestLine()
				if restored {
					t.Says = "Gateway " + p.Name + " reports an audit log mismatch, which is expected if it cosigned entries newer than the restored backup: " + p.Error
				}
			}
		case p.State == "refused":
			t.Says, t.Late = "Gateway "+p.Name+" rejects the control plane's policy, so it does not enforce new corrections", true
		case p.Credential == "revoked":
			t.Says = "The credential of gateway " + p.Name + " was revoked"
		case !p.CredentialExpires.IsZero() && p.CredentialExpires.Sub(m.now) < credentialSoon:
			t.Says, t.Due = "The credential of gateway "+p.Name+" expires soon. Check that the gateway is running, so that it can renew the credential", p.CredentialExpires
		case p.State == "stale" && m.isListedAsDown(p.Name):
			continue
		case p.State == "stale":
			t.Says = "Gateway " + p.Name + " is stale, so it may serve requests without your latest corrections. Reconnect it, or delete it if it is permanently shut down"
			t.Late = true
		default:
			continue
		}
		out = append(out, t)
	}
	return out
}

// isListedAsDown reports whether another item already says that a gateway is down.
func (m *maker) isListedAsDown(name string) bool {
	return slices.ContainsFunc(m.downGateways, func(t api.WaitingItem) bool { return t.Kind == problem.NoGateway.Name || t.ID == name })
}

// listedFork reports whether a gateway's error is about a fork that has an item of its own.
// A fork hides the gateway's other alarm in SplitView.
func (m *maker) listedFork(p *api.Point) bool {
	return p.Error == p.SplitView && slices.Contains(m.forked, p.Name)
}

// authorities are a CA that expires soon or is being replaced, and certificates that expire
// soon.
func (m *maker) authorities() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ShowCA))
	if err != nil {
		return nil, err
	}
	var current, next *api.CA
	for i := range got.Authorities {
		switch a := &got.Authorities[i]; a.State {
		case "current":
			current = a
		case "announced", "issuing":
			next = a
		}
	}
	switch {
	case current == nil:
	case next != nil:
		t := api.WaitingItem{
			Kind:   problem.Authority.Name,
			ID:     current.Fingerprint,
			Due:    current.WithdrawAfter,
			Late:   !current.WithdrawAfter.IsZero() && m.now.After(current.WithdrawAfter),
			Says:   "Certificate authority (CA) " + current.Fingerprint[:min(16, len(current.Fingerprint))] + " is being replaced, so files passed to --ca must contain both the old and the new certificate",
			Action: words.ShowCA.New().Flag("f", "ca.crt"),
			Route:  ops.ShowCA.Spec.RequestLine(),
		}
		if n := len(current.Gateways) + len(current.Tokens); n > 0 {
			t.Says += fmt.Sprintf(". Gateways and tokens that still depend on the old CA: %d", n)
		}
		out = append(out, t)
	case !current.EndsAt.IsZero() && current.EndsAt.Sub(m.now) < authoritySoon:
		out = append(out, api.WaitingItem{
			Kind:   problem.Authority.Name,
			ID:     current.Fingerprint,
			Due:    current.EndsAt,
			Late:   current.EndsAt.Sub(m.now) < certificateSoon,
			Says:   "Andon's certificate authority expires soon and needs to be rotated",
			Action: words.RotateCA.With(),
			Route:  ops.RotateCA.Spec.RequestLine(),
		})
	}
	for _, l := range got.Listeners {
		if left := l.EndsAt.Sub(m.now); left < certificateSoon {
			out = append(out, api.WaitingItem{
				Kind:   problem.Authority.Name,
				ID:     l.Listener,
				Due:    l.EndsAt,
				Late:   left < 7*24*time.Hour,
				Says:   "The TLS certificate of " + l.Listener + " expires soon, so replace its certificate and key files",
				Action: words.ShowCA.With(),
				Route:  ops.ShowCA.Spec.RequestLine(),
			})
		}
	}
	return out, nil
}
