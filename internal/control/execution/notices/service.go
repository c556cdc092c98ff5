// Package notices tells the contacts of the plan about incidents: it writes the messages that are
// due, takes those of operators and playbooks, and hands what is released to the outbox. Package
// notice/thread has the rules, and package delivery the guarantees of sending.
//
// What is due is computed from the state and from what was said before, so a restart neither loses
// nor repeats a message. No command waits for a notice. After a restore from a backup nothing is sent
// until an operator resumes. Nobody is told of a restriction before a gateway applies it.
package notices

import (
	"fmt"
	"sync"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/store"
)

// Service is this package's part of a control plane. It writes the notices that operators request or that
// are due, and has them delivered.
type Service struct {
	*core.Core

	// Addresses for the fields Page and Appeal of templates; nil or "": there is none. An empty org
	// asks for the public page. They are called without locks.
	PageURL   func(incident, org string) string
	AppealURL func() string

	alerts  *alerts.Service
	fleet   *fleet.Service
	preview *preview.Service
	outbox  *delivery.Outbox // nil: notices are not configured
	sender  channel.Sender
	plans   directories
	records records

	writing sync.Mutex // held from reading a thread until its notices are queued; guards the fields below
	marks   marks
	watch   watch
	refused map[[2]string]bool // steps of playbooks whose notice cannot be written

	answering sync.Mutex      // so that an answer that is repeated is one entry
	settling  sync.Mutex      // keeps a bounce and the totals of its notice apart; taken before writing
	queuing   sync.Mutex      // guards queued; taken after writing
	queued    map[string]bool // notices in the outbox, and whether they were abandoned
}

// New returns the service.
func New(c *core.Core, alerts *alerts.Service, fleet *fleet.Service, preview *preview.Service) *Service {
	return &Service{Core: c, alerts: alerts, fleet: fleet, preview: preview, queued: map[string]bool{}, refused: map[[2]string]bool{}}
}

// Open opens the outbox, after the ledger was read.
func (c *Service) Open() (err error) {
	cfg := &c.Cfg.Notices
	if !cfg.Enabled {
		return nil
	}
	c.sender = channel.Sender{HTTP: egress.Policy{Private: cfg.Private}.Client(channel.Timeout), Now: c.Cfg.Now}
	if cfg.Mail != nil {
		if c.sender.Mail, err = channel.NewMailer(*cfg.Mail); err != nil {
			return fmt.Errorf("control.notices.smtp.%w", err)
		}
	}
	c.outbox, err = delivery.Open(delivery.Config{Files: store.Sub(c.Cfg.Store, folder), Now: c.Cfg.Now, Addresses: c.addresses, Send: c.send,
		Unsaved: func(err error) {
			c.complain("cannot save delivery results, so some notices will be sent again after a restart", err)
		}})
	if c.NoteUnread(err) {
		return err
	}
	if err != nil { // stops must be possible without notices
		c.Alarm("no notices can be sent because the notice outbox cannot be opened", "error", err)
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
	const id, contact = "The notice ID, such as n-1", "The contact's name in the plan"
	page := openapi.Raw{Type: "text/html"}
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/notices", "notice.send", c.postNotice).
				Doc("sendNotice", "Send a notice to contacts in the plan",
					"Notices are delivered at least once, and in order within an incident. A contact that gets a notice about an incident also gets a last notice when the restrictions end. A notice to authorities remains a draft until a second operator approves it. In an exercise, only channels with exercise: true get the notice.").
				Gives(201, api.Notice{}),
			core.PostBody("/api/v1/notices/preview", "", c.postPreview).For("notice.preview").
				Doc("previewNotice", "Preview the text and recipients of a notice without sending it").Gives(200, api.NoticePreview{}),
			core.Get("/api/v1/notices", "notice.read", c.getNotices).
				Doc("listNotices", "List notices, newest first").Query("incident", "Only notices about this incident or correction").
				Flag("waiting", "If true, only drafts that need approval").Query("after", "Continue after this notice ID").Number("limit", "The page size (default 50)", 1, 500).
				Gives(200, api.NoticeList{}),
			core.Get("/api/v1/notices/unanswered", "notice.read", c.getUnanswered).
				Doc("listUnanswered", "List the contacts that have not acknowledged their latest notice, with their phone numbers").
				Query("incident", "Only notices about this incident or correction").Flag("call", "If true, only contacts that could not be reached").Gives(200, api.UnansweredList{}),
			core.Get("/api/v1/notices/{id}", "notice.read", c.getNotice).
				Doc("getNotice", "Get a notice with its deliveries").In("id", id).Gives(200, api.Notice{}),
			core.Post("/api/v1/notices/{id}/release", "notice.release", c.postRelease).
				Doc("releaseNotice", "Approve a draft notice for sending").In("id", id).Gives(200, api.Notice{}),
			core.PostBody("/api/v1/notices/{id}/withdraw", "notice.withdraw", c.postWithdraw).
				Doc("withdrawNotice", "Withdraw a draft notice").In("id", id).Gives(200, api.Notice{}),
			core.PostBody("/api/v1/notices/{id}/answers", "notice.answer", c.postAnswer).
				Doc("answerNotice", "Record that a contact has acknowledged a notice, for example by phone").In("id", id).Gives(200, api.Notice{}),
			core.PostBody("/api/v1/notices/bounces", "notice.bounce", c.postBounce).
				Doc("reportBounce", "Report a bounced notice email").Gives(200, api.Notice{}, "The notice that bounced").Gives(204, nil, "The email reports a delay or a success, not a failure"),
			core.PostBody("/api/v1/notices/resume", "notice.resume", c.postResume).
				Doc("resumeNotices", "Resume sending notices after restoring a backup").Gives(204, nil, "Sending has resumed"),
			core.Get("/api/v1/contacts", "contact.read", c.getContacts).
				Doc("listContacts", "List the contacts in the plan and the state of their channels").Gives(200, api.ContactList{}),
			core.Get("/api/v1/contacts/{name}", "contact.read", c.getContact).
				Doc("getContact", "Get a contact from the plan").In("name", contact).Gives(200, api.Contact{}),
			core.Get("/api/v1/contacts/{name}/secret", "contact.secret", c.getSecret).
				Doc("getContactSecret", "Get the secret that signs a contact's webhooks").In("name", contact).Gives(200, api.ContactSecret{}),
			core.PostBody("/api/v1/contact-tests", "contact.test", c.postTest).
				Doc("testContacts", "Send a test notice that contacts acknowledge to verify their addresses").Gives(201, api.Notice{}),
			core.OpenGet(ackPath+"{token}", c.getAck).
				Doc("showNoticeToRecipient", "Show a notice to its recipient, without changing anything").In("token", "The token from the link in the notice").Gives(200, page, "A page with the notice and a button to acknowledge it"),
			core.OpenPost(ackPath+"{token}", "notice.acknowledge", c.postAck).
				Doc("acknowledgeNotice", "Acknowledge a notice as its recipient").In("token", "The token from the link in the notice").Gives(200, page, "The notice is acknowledged"),
		},
		Jobs: []core.Job{{Name: "notices", Run: c.run}, {Name: "results of notices", Run: c.runResults}, {Name: "audiences of notices", Run: c.runRecords}},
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
