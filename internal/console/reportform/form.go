// Package reportform serves the public forms for reports and appeals: pages that need no JavaScript,
// and the same in JSON.
//
// It is made for an address on the internet. It has no route to the control plane other than the
// methods of its desks, sets no cookie, loads nothing from other sites, and neither stores nor logs
// the addresses of reporters. Input appears only as escaped text, in the fields of the form that
// its sender gets back to correct. Bodies and the rate of requests are bounded.
package reportform

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"time"

	"andon/api"
	"andon/internal/console"
	"andon/internal/domain/monitoring/report"
	"andon/internal/domain/people"
)

// Desk stores reports and knows what became of them.
type Desk interface {
	// Submit stores a checked submission durably. To submit the same receipt again is no error.
	Submit(ctx context.Context, s *report.Submission, receipt report.Receipt) error
	// Status returns the status of a report; false if no report has the receipt.
	Status(receipt report.Receipt) (report.Status, bool)
}

// Config describes a form. All fields but Appeals, Name and Notice are required.
type Config struct {
	Desk    Desk
	Appeals AppealDesk                 // nil: there is no form for appeals
	Name    string                     // of the organisation that runs the models
	Notice  string                     // plain text above the form
	Source  func(*http.Request) string // the address or network whose requests are limited together
	Now     func() time.Time
	Log     *slog.Logger
}

// Limits on accepted reports, and the same on appeals: so many at once, then one in each interval.
const (
	burstEach, intervalEach = 10, 6 * time.Minute // for one source
	burstAll, intervalAll   = 200, time.Minute
)

const (
	maxBody    = 128 << 10 // has room for report.MaxText in which every byte is escaped
	maxSkipped = 16 << 20  // of a larger body: many clients read no answer before they have sent all
)

const policy = "default-src 'none'; style-src 'self'; font-src 'self'; img-src data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

//go:embed pages.html appeal.html form.css
var files embed.FS

type form struct {
	Config
	pages            *template.Template
	posts            *people.Meter // every POST of a source
	reports, appeals quota         // apart, so that a flood of one does not keep out the other
	origins          http.CrossOriginProtection
}

// quota limits what is accepted from each source, and from all.
type quota struct{ each, all *people.Meter }

func newQuota() quota {
	return quota{
		each: &people.Meter{PerSecond: 1 / intervalEach.Seconds(), Burst: burstEach, Room: 10_000},
		all:  &people.Meter{PerSecond: 1 / intervalAll.Seconds(), Burst: burstAll, Room: 1},
	}
}

// New returns the handler of all paths of the form's address.
func New(cfg Config) (http.Handler, error) {
	f := &form{Config: cfg, posts: &people.Meter{PerSecond: 1, Burst: 60, Room: 10_000}, reports: newQuota(), appeals: newQuota()}
	style, err := console.Style()
	if err == nil {
		style["form.css"], err = files.ReadFile("form.css")
	}
	if err == nil {
		f.pages, err = template.ParseFS(files, "pages.html", "appeal.html")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot set up the public report form: %w", err)
	}
	mux := http.NewServeMux()
	for name, data := range style {
		mux.Handle("GET /static/"+name, asset(name, data))
	}
	routes := map[string]func(*visit){
		"GET /{$}": (*visit).blank, "GET /reports": (*visit).blank, "POST /{$}": (*visit).submit, "POST /reports": (*visit).submit,
		"GET /status": (*visit).askReceipt, "POST /status": (*visit).status, "/": (*visit).notFound,
	}
	if cfg.Appeals != nil {
		routes["GET /appeal"], routes["POST /appeal"] = (*visit).blankAppeal, (*visit).appeal
		routes["GET /appeal-status"], routes["POST /appeal-status"] = (*visit).askReference, (*visit).outcome
	}
	for pattern, serve := range routes {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { serve(f.visit(w, r)) })
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		mux.ServeHTTP(w, r)
	}), nil
}

func (v *visit) blank() { v.show(http.StatusOK, "form", page{Nonce: report.NewNonce()}) }

func (v *visit) askReceipt() { v.show(http.StatusOK, "status", page{}) }

func (v *visit) notFound() {
	v.fail("missing", page{}, api.NewProblem("unknown_route", "This page does not exist. Send a report with POST /reports and check it with POST /status. Send an appeal with POST /appeal and check it with POST /appeal-status."))
}

// answer is what a program gets for a report and for a receipt.
type answer struct {
	Receipt report.Receipt `json:"receipt,omitempty"`
	Status  report.Status  `json:"status"`
}

// submit accepts a report. After any error, a browser gets the form back with what was entered.
func (v *visit) submit() {
	var in struct {
		report.Submission
		Nonce string `json:"nonce,omitempty"`
	}
	err := v.read(&in, map[string]*string{"kind": &in.Kind, "topic": &in.Topic, "text": &in.Text, "model": &in.Model, "request": &in.Request, "contact": &in.Contact, "nonce": &in.Nonce})
	var a answer
	if err == nil {
		a, err = v.store(&in.Submission, in.Nonce)
	}
	switch {
	case err != nil:
		v.fail("form", page{Sent: in.Submission, Nonce: report.NewNonce()}, err)
	case v.json:
		v.reply(http.StatusCreated, "application/json", a)
	default:
		v.show(http.StatusCreated, "receipt", page{Receipt: a.Receipt})
	}
}

func (v *visit) store(s *report.Submission, nonce string) (answer, error) {
	if fault := s.Check(); fault != nil {
		return answer{}, api.BadField(fault.Field, fault.Detail, fault.Allowed...)
	}
	receipt := s.Receipt(nonce)
	if status, known := v.Desk.Status(receipt); known {
		return answer{receipt, status}, nil
	}
	err := v.accept("report", v.reports, func(ctx context.Context) error { return v.Desk.Submit(ctx, s, receipt) })
	return answer{receipt, report.StatusReceived}, err
}

// accept stores a report or an appeal, if its quota allows that.
func (v *visit) accept(what string, q quota, store func(context.Context) error) error {
	// The source first: what it may not send must not use up the limit of the others.
	if err := v.limit(q.each, v.Source(v.r), "We have received too many "+what+"s from your IP address."); err != nil {
		return err
	}
	if err := v.limit(q.all, "", "We are receiving too many "+what+"s right now."); err != nil {
		return err
	}
	if err := store(v.r.Context()); err != nil {
		if !errors.Is(err, context.Canceled) {
			v.Log.Warn("cannot save a submission from the public form", "kind", what, "error", err)
		}
		v.w.Header().Set("Retry-After", "600")
		return api.NewProblem("unavailable", "We could not save your "+what+". Please keep a copy of your text and try again later.")
	}
	return nil
}

// status answers a POST, so that receipts are in no browser history and no log of a proxy.
func (v *visit) status() {
	var in struct {
		Receipt string `json:"receipt"`
	}
	if err := v.read(&in, map[string]*string{"receipt": &in.Receipt}); err != nil {
		v.fail("status", page{}, err)
		return
	}
	switch status, known := v.Desk.Status(report.Receipt(in.Receipt)); {
	case !known:
		p := api.NewProblem("unknown_receipt", "We could not find a report with this receipt code. Check that you entered all six groups of four letters and digits.")
		p.Field = "receipt"
		v.fail("status", page{Receipt: report.Receipt(api.Short(in.Receipt))}, p)
	case v.json:
		v.reply(http.StatusOK, "application/json", answer{Status: status})
	default:
		v.show(http.StatusOK, "status", page{Receipt: report.Receipt(in.Receipt), Status: status})
	}
}
