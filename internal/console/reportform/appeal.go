package reportform

import (
	"context"
	"net/http"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/report"
	"andon/internal/domain/recovery/appeal"
)

// AppealDesk stores appeals and knows their outcomes.
type AppealDesk interface {
	// Submit stores a checked appeal durably. To submit the same reference again is no error.
	Submit(ctx context.Context, s *appeal.Submission, reference report.Receipt) error
	// Standing returns what an appellant is told; false if no appeal has the reference.
	Standing(reference report.Receipt) (appeal.Standing, bool)
}

// appealAnswer is what a program gets for an appeal and for a reference.
type appealAnswer struct {
	Reference report.Receipt `json:"reference,omitempty"`
	appeal.Standing
}

// linkedRequest returns the request id that the address of a refusal has, or "".
func (v *visit) linkedRequest() string {
	// Clients print the address with their own punctuation after it.
	if id := strings.TrimRight(v.r.URL.Query().Get("request"), `.,;:)]"'`); appeal.IsRequestID(id) {
		return id
	}
	return ""
}

func (v *visit) blankAppeal() {
	p := page{Nonce: report.NewNonce()}
	p.Appeal.Request = v.linkedRequest()
	v.show(http.StatusOK, "appeal", p)
}

func (v *visit) askReference() { v.show(http.StatusOK, "outcome", page{}) }

// appeal accepts an appeal. Its answer is the same whether or not the request exists.
func (v *visit) appeal() {
	var in struct {
		appeal.Submission
		Nonce string `json:"nonce,omitempty"`
	}
	err := v.read(&in, map[string]*string{"request": &in.Request, "text": &in.Text, "contact": &in.Contact, "nonce": &in.Nonce})
	if in.Request == "" {
		in.Request = v.linkedRequest()
	}
	var a appealAnswer
	if err == nil {
		a, err = v.storeAppeal(&in.Submission, in.Nonce)
	}
	switch {
	case err != nil:
		v.fail("appeal", page{Appeal: in.Submission, Nonce: report.NewNonce()}, err)
	case v.json:
		v.reply(http.StatusCreated, "application/json", a)
	default:
		v.show(http.StatusCreated, "reference", page{Receipt: a.Reference})
	}
}

func (v *visit) storeAppeal(s *appeal.Submission, nonce string) (appealAnswer, error) {
	if fault := s.Check(); fault != nil {
		return appealAnswer{}, api.BadField(fault.Field, fault.Detail)
	}
	reference := s.Reference(nonce)
	if standing, known := v.Appeals.Standing(reference); known {
		return appealAnswer{reference, standing}, nil
	}
	err := v.accept("appeal", v.appeals, func(ctx context.Context) error { return v.Appeals.Submit(ctx, s, reference) })
	return appealAnswer{reference, appeal.Standing{Status: appeal.Waiting}}, err
}

// outcome answers a POST, so that references are in no browser history and no log of a proxy.
func (v *visit) outcome() {
	var in struct {
		Reference report.Receipt `json:"reference"`
	}
	if err := v.read(&in, map[string]*string{"reference": (*string)(&in.Reference)}); err != nil {
		v.fail("outcome", page{}, err)
		return
	}
	switch standing, known := v.Appeals.Standing(in.Reference); {
	case !known:
		p := api.NewProblem("unknown_receipt", "We could not find an appeal with this reference code. Check that you entered all six groups of four letters and digits.")
		p.Field = "reference"
		v.fail("outcome", page{Receipt: report.Receipt(api.Short(string(in.Reference)))}, p)
	case v.json:
		v.reply(http.StatusOK, "application/json", appealAnswer{Standing: standing})
	default:
		v.show(http.StatusOK, "outcome", page{Receipt: in.Reference, Standing: standing})
	}
}
