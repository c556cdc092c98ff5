// Package notices tells the contacts of the plan and of customers about incidents: it writes the messages that are
// due, takes those of operators and playbooks, and hands what is released to the outbox. Package
// notice/thread has the rules, and package delivery the guarantees of sending.
//
// What is due is computed from the state and from what was said before, so a restart neither loses
// nor repeats a message. No change waits for a notice. After a restore from a backup nothing is sent
// until an operator resumes. Nobody is told of a restriction before a gateway applies it.
package notices

import (
	"fmt"
	"slices"
	"sync/atomic"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/store"
	"andon/internal/lib/syncx"
)

// Service is this package's part of a control plane. It writes the notices that operators request or that
// are due, and has them delivered.
type Service struct {
	*core.Core

	// Addresses for the fields Page and Appeal of templates; nil or "": there is none. An empty org
	// asks for the public page. They are called without locks.
	PageURL   func(incident, org string) string
	AppealURL func() string

	alerts   *alerts.Service
	fleet    *fleet.Service
	registry *registry.Service
	preview  *preview.Service
	outbox   *delivery.Outbox               // nil: notices are not configured
	sender   atomic.Pointer[channel.Sender] // replaced when the mail server changes
	plans    directories
	records  records

	noticesDrafted progress
	partnersAsked  progress

	writing syncx.LongMutex // held from reading a thread until its notices are queued; guards the fields below
	marks   marks
	watch   watch
	refused map[[2]string]bool // steps of playbooks whose notice cannot be written

	answering syncx.LongMutex // so that an answer that is repeated is one entry
	settling  syncx.LongMutex // keeps a bounce and the totals of its notice apart; taken before writing
	queuing   syncx.LongMutex // guards queued; taken after writing
	queued    map[string]bool // notices in the outbox, and whether they were abandoned

	draftReaders atomic.Uint64 // how many readers have asked for a round; noticesDrafted is the first one still to serve
}

// New returns the service.
func New(c *core.Core, alerts *alerts.Service, fleet *fleet.Service, registry *registry.Service, preview *preview.Service) *Service {
	service := &Service{Core: c, alerts: alerts, fleet: fleet, registry: registry, preview: preview, queued: map[string]bool{}, refused: map[[2]string]bool{}}
	client := egress.Policy{Private: c.Cfg.Notices.Private, Network: c.Cfg.Network}.Client(channel.Timeout)
	service.sender.Store(&channel.Sender{HTTP: client, Now: c.Cfg.Now})
	return service
}

// ConfigureMail replaces the mail server, also for the notices that are waiting. With nil, no mail is sent.
func (c *Service) ConfigureMail(server *channel.SMTP) error {
	sender := *c.sender.Load()
	previous := sender.Mail
	sender.Mail = nil
	if server != nil {
		settings := *server
		settings.Network = c.Cfg.Network
		mailer, err := channel.NewMailer(settings)
		if err != nil {
			return fmt.Errorf("control.notices.smtp.%w", err)
		}
		if previous != nil && previous.SMTP == mailer.SMTP {
			return nil // Only the previous mailer has the newest OAuth refresh token.
		}
		sender.Mail = mailer
	}
	c.sender.Store(&sender)
	if c.outbox != nil && sender.Mail != nil {
		c.outbox.RetryMail()
	}
	return nil
}

// Open opens the outbox, after the ledger was read.
func (c *Service) Open() (err error) {
	cfg := &c.Cfg.Notices
	if !cfg.Enabled {
		return nil
	}
	if err := c.ConfigureMail(cfg.Mail); err != nil {
		return err
	}
	c.outbox, err = delivery.Open(delivery.Config{Files: store.Sub(c.Cfg.Store, folder), Now: c.Cfg.Now, Addresses: c.addresses, Personal: c.readAddress, Send: c.send,
		Unsaved: func(err error) {
			c.complain("cannot save delivery results, so some notices will be sent again after a restart", err)
		}})
	if c.NoteUnread(err) {
		return err
	}
	if err != nil { // stops must be possible without notices
		c.NoteFault("no notices can be sent because the notice outbox cannot be opened", err)
		return nil
	}
	return c.readMarks()
}

// complain logs a fault of the background work, unless it was logged lately.
func (c *Service) complain(text string, err error) {
	if err != nil && c.Complaints.First(text) {
		c.Log.Warn(text, "error", err)
	}
}

// configured returns an error unless notices can be written.
func (c *Service) configured() error {
	if c.outbox == nil {
		return api.NewProblem("not_found", "Notices are unavailable because the control plane has no notices folder or cannot open it. Check the control plane's log.")
	}
	return nil
}

// Module returns the package's routes and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.composeRoutes(), c.viewRoutes(), c.actionRoutes(), c.contactRoutes(), c.customerRoutes()),
		Jobs: []core.Job{
			{Name: "notices", Run: c.run},
			{Name: "results of notices", Run: c.runResults},
			{Name: "audiences of notices", Run: c.runRecords},
			{Name: "requests to partners", Run: c.runPartners},
		},
	}
}

// notice returns a copy of a notice, or nil.
func (c *Service) notice(id string) *notice.Notice {
	return core.Read(c.Core, func(s *state.State) *notice.Notice {
		return snapshot(s.Notices.Get(id))
	})
}

// snapshot returns a copy that can be read without the lock.
func snapshot(n *notice.Notice) *notice.Notice {
	if n == nil {
		return nil
	}
	return new(*n)
}
