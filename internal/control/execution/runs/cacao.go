package runs

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/cacao"
	"andon/internal/ops"
	"andon/order"
	"andon/playbook"
)

func (c *Service) cacaoRoutes() []core.Route {
	return []core.Route{
		core.HandleRaw(ops.ExportPlaybook.Spec, c.exportPlaybook),
		core.HandleBody(ops.ReadCACAO, c.readCACAO),
	}
}

// exportPlaybook exports a playbook of the current plan, signed with the key that signs orders.
func (c *Service) exportPlaybook(cl *core.Call) error {
	var org string
	var since time.Time
	p, err := core.ReadPair(c.Core, func(s *state.State) (*playbook.Playbook, error) {
		p, err := PlaybookNamed(s, cl.R.PathValue("name"))
		if err != nil {
			return nil, err
		}
		org = core.Planned(s).Org
		since = plannedAt(s)
		return p, nil
	})
	if err != nil {
		return err
	}
	doc, err := cacao.Export(p, cacao.Meta{Org: org, Created: since, Modified: since, Signed: true})
	if err != nil {
		return api.NewProblem("invalid_playbook", err.Error())
	}
	root, err := c.trust.RootSigner()
	if err != nil {
		return err
	}
	doc, err = cacao.Sign(doc, root.Public().Bytes(), org, c.Cfg.Now(), root.SignDigest)
	if err != nil {
		return err
	}
	cl.W.Header().Set("Content-Type", "application/json")
	cl.W.WriteHeader(http.StatusOK)
	cl.W.Write(append(doc, '\n'))
	return nil
}

const maxTrust = 32

func (c *Service) readCACAO(cl *core.Call, b api.NewImport) (api.Import, error) {
	if len(b.Document) == 0 {
		return api.Import{}, api.BadField("document", "Provide the CACAO playbook to import, as JSON.")
	}
	if len(b.Trust) > maxTrust {
		return api.Import{}, api.BadField("trust", fmt.Sprintf("The request lists %d trusted public keys, but the limit is %d.", len(b.Trust), maxTrust))
	}
	trusted := []ed25519.PublicKey{c.trust.OrderKey().Bytes()}
	for i, text := range b.Trust {
		k, err := order.ParsePublicKey(text)
		if err != nil {
			return api.Import{}, api.BadField(fmt.Sprintf("trust[%d]", i), err.Error())
		}
		trusted = append(trusted, k.Bytes())
	}
	now := c.Cfg.Now()
	signatures, err := cacao.Verify(b.Document, now, trusted)
	if err != nil {
		return api.Import{}, refuseDocument(err)
	}
	imported, err := cacao.Read(b.Document, now)
	if err != nil {
		return api.Import{}, refuseDocument(err)
	}
	return c.viewImport(imported, signatures), nil
}

// refuseDocument returns the problem for a CACAO document that cannot be verified or read.
func refuseDocument(err error) error {
	code := "invalid_playbook"
	if errors.Is(err, cacao.ErrSignature) {
		code = "bad_signature"
	}
	p := api.NewProblem(code, err.Error())
	p.Field = "document"
	return p
}

func (c *Service) viewImport(imp *cacao.Import, signatures []cacao.Signed) api.Import {
	owner, assignees := "", authority.All.Names()
	c.View(func(s *state.State) {
		if current := core.Planned(s); current != nil {
			owner = current.Owner
			for _, team := range current.Teams {
				assignees = append(assignees, team.Name)
			}
		}
	})
	imp.FitPlan(owner, assignees)
	v := api.Import{Playbook: imp.Playbook, ID: imp.ID, Modified: imp.Modified, Own: imp.Own, Notes: append([]string{}, imp.Notes...), Signatures: []api.ImportSignature{}}
	for _, s := range signatures {
		k, err := order.NewPublicKey(s.Key)
		if err != nil {
			continue // Verify has already checked the key
		}
		v.Signatures = append(v.Signatures, api.ImportSignature{By: s.By, Key: k.String(), Trusted: s.Trusted, At: s.At})
	}
	v.Faults = append([]playbook.Fault{}, imp.Playbook.Validate(playbook.Known{Now: c.Cfg.Now(), Points: c.enforcers(), Teams: assignees})...)
	return v
}

// plannedAt returns when the current plan was applied; zero if there is none.
func plannedAt(s *state.State) time.Time {
	if n := len(s.Plan.Versions); n > 0 {
		return s.Plan.Versions[n-1].AppliedAt
	}
	return time.Time{}
}
