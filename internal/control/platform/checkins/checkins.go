// Package checkins serves gateways over the API while their heartbeats reach no leader, because the database or the bus
// is down. It gives them the policy and each other's emergency orders, and records what it has learned once the ledger
// can be written again.
//
// What it guarantees:
//
//   - A check-in never yields a lease, so it works without knowing whether this control plane still leads.
//   - A gateway that gets a policy here is listed from then on, so no stop counts as enforced everywhere without it.
//   - New pods are told to wait while a running gateway has a policy that this control plane lacks.
package checkins

import (
	"fmt"
	"sync"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/trust"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

// maxPositions limits the revisions in one check-in, and the unknown ones that a control plane remembers.
const maxPositions = 64

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct   *correct.Service
	fleet     *fleet.Service
	registry  *registry.Service
	namedlist *namedlist.Service
	trust     *trust.Service

	unknownMu sync.Mutex
	unknown   map[order.Position]bool // what gateways have reported, and the ledger lacks
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, registry *registry.Service, namedlist *namedlist.Service, trust *trust.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, registry: registry, namedlist: namedlist, trust: trust, unknown: map[order.Position]bool{}}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.HandleBody(ops.CheckIn, c.checkIn),
			core.HandleBody(ops.FetchPolicy, c.fetchPolicy),
		},
		Jobs: []core.Job{{Name: "reports of gateways during an outage", Run: c.recordBacklog}},
	}
}

func (c *Service) checkIn(cl *core.Call, q order.CheckIn) (order.CheckInAnswer, error) {
	caller, err := c.trust.IdentifyGateway(cl.R, q.Secret)
	if err != nil {
		return order.CheckInAnswer{}, err
	}
	if len(q.Holds) > maxPositions {
		return order.CheckInAnswer{}, api.BadField("holds", fmt.Sprintf("A check-in cannot name %d revisions. Name at most %d.", len(q.Holds), maxPositions))
	}
	if len(q.Holds) > 0 {
		c.noteServing(caller)
	}
	c.Cfg.Backlog.Add(core.BacklogItems{Emergencies: q.Emergencies})

	answer := order.CheckInAnswer{Protocol: order.Protocol, Leads: c.Cfg.Leading(), Emergencies: c.Cfg.Backlog.Read().Emergencies}
	answer.MustRejoin = answer.Leads && !caller.IsRecorded
	for _, node := range c.Cfg.Nodes() {
		answer.Nodes = append(answer.Nodes, order.Node{API: node.Address, Bus: node.Bus})
	}
	c.View(func(s *state.State) {
		c.noteUnknown(s, q.Holds)
		answer.Policy = order.Position{Revision: s.Revision, Head: s.Head}
		answer.IssuedAt = s.Issued
		answer.Withheld = c.ExplainWithheld(s)
	})
	return answer, nil
}

func (c *Service) fetchPolicy(cl *core.Call, q order.PolicyRequest) (answer order.PolicyAnswer, err error) {
	caller, err := c.trust.IdentifyGateway(cl.R, q.Secret)
	if err != nil {
		return answer, err
	}
	switch q.Subject {
	case order.SubjectSync:
		c.noteServing(caller) // This comes first, so that a stop is either in the policy or waits for this gateway.
		answer.Data, err = c.fleet.AnswerSync(q.Data)
	case order.SubjectList:
		answer.Data, err = c.namedlist.AnswerList(q.Data)
	case order.SubjectSuccessions:
		answer.Data, err = c.trust.EncodeSuccessions()
	default:
		err = api.BadField("subject", "The subject names no part of the policy.", order.SubjectSync, order.SubjectList, order.SubjectSuccessions)
	}
	return answer, err
}

// noteServing lists a gateway that has a policy, or leaves that to the next leader.
func (c *Service) noteServing(caller trust.Gateway) {
	if c.Cfg.Leading() {
		c.registry.ListUnreported(caller.Name)
		return
	}
	c.Cfg.Backlog.NotePresence(caller.Name, core.Presence{Credential: caller.Credential})
}

// noteUnknown remembers the positions that the ledger lacks. The caller holds mu.
func (c *Service) noteUnknown(s *state.State, reported []order.Position) {
	c.unknownMu.Lock()
	defer c.unknownMu.Unlock()
	for position := range c.unknown {
		if s.Restored.Has(position) { // A gateway has handed it in.
			delete(c.unknown, position)
		}
	}
	for _, position := range reported {
		if !s.Restored.Has(position) && len(c.unknown) < maxPositions {
			c.unknown[position] = true
		}
	}
}

// ExplainWithheld returns why a new pod must not serve with the policy that it could fetch here, or "" if it may. The
// caller holds mu.
func (c *Service) ExplainWithheld(*state.State) string {
	c.unknownMu.Lock()
	defer c.unknownMu.Unlock()
	if len(c.unknown) > 0 {
		return "another gateway has a newer policy than the control plane, which may therefore lack a stop"
	}
	return c.fleet.ExplainWithheld()
}
