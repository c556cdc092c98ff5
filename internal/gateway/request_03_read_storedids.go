package gateway

import (
	"net/http"
	"strings"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/sealedid"
	"andon/internal/wire"
	"andon/internal/wire/storedid"
)

// Callers who share a provider's account get sealed IDs for what the provider stores, which work only for their own
// organization. This file opens them as the request is read, and request_12_respond_outgoing.go seals the IDs of the
// response as it is written. All stages in between see the provider's IDs.

// useTranslator returns the request's translator, which only the requests that need it have.
func (x *exchange) useTranslator(c *call) *sealedid.Translator {
	if x.ids == nil {
		x.ids = x.g.sealer.NewTranslator(c.caller.Org)
	}
	return x.ids
}

// openStoredIDs replaces the sealed IDs of the caller's organization in the request. If the request is about an object
// that the caller may use without the provider's whole account, it returns the account that has this object.
func (x *exchange) openStoredIDs(c *call) (account *catalog.Model, p *wire.Problem) {
	if !c.can.Rewrite {
		return nil, nil
	}
	if !x.env.Form && x.rt.Body != wire.BodyAny && storedid.MayRefer(&x.rt, &x.env.Facts) && sealedid.MayHaveSealed(x.body) {
		if opened := x.useTranslator(c).OpenBody(x.body); opened != nil {
			p = wire.AsProblem(x.replaceBody(opened))
		}
	}
	if p != nil || x.rt.ID == "" {
		return nil, p
	}
	kind := storedid.FindOwnedKind(&x.rt)
	if !strings.Contains(x.r.URL.Path, sealedid.Marker) {
		return x.findSharedAccount(kind), nil
	}
	opened, owned := x.useTranslator(c).OpenURL(x.r.URL)
	rt, isServed := x.wr.Match(x.r.Method, opened.EscapedPath(), opened.RawQuery, x.r.Header.Get)
	if !isServed || rt.API != x.rt.API || owned.ID == "" {
		return nil, nil
	}
	x.r = new(*x.r)
	x.r.URL = opened
	x.rt = rt
	c.route = rt
	if owned.Kind != kind {
		return nil, nil
	}
	return x.catalog.FindHolder(x.wr.Name(), owned.Upstream), nil
}

// findSharedAccount returns the account for an ID that is not sealed, if an upstream lets its callers share such IDs.
func (x *exchange) findSharedAccount(kind storedid.Kind) (account *catalog.Model) {
	if kind != storedid.Response {
		return nil
	}
	for _, e := range x.catalog.ListSharingIDs(x.wr.Name()) {
		if x.g.jobs.Find(e.Name, x.rt.ID) != nil {
			return e.OwnAccount
		}
		if account == nil && x.catalog.Accounts[x.wr.Name()] == nil {
			account = e.OwnAccount
		}
	}
	return account
}

// sealsIDs reports whether the callers of a model's upstream are kept apart by sealed IDs.
func (x *exchange) sealsIDs(m *catalog.Model) bool {
	e := m.Endpoint
	isShared := e.AccountRules.IsShared
	if x.isBehindEnvoy() {
		isShared = x.g.accountBehindEnvoy().IsShared
	}
	return isShared && !e.PassesAccount && !e.SharesIDs() && x.probe == nil && !x.g.cfg.Observes()
}

// refuseForeignID returns the error for a request with another organization's sealed ID, or nil. m is the model that
// the request is for, or nil if it has none. The error has the provider's own form, so that it reveals nothing.
func (x *exchange) refuseForeignID(m *catalog.Model) *wire.Problem {
	foreign, exists := x.ids.FindForeign()
	if !exists || m != nil && !x.sealsIDs(m) { // That upstream may be another Andon, which has sealed the ID itself.
		return nil
	}
	id := refusal.Printable(foreign.ID)
	p := &wire.Problem{Status: http.StatusNotFound, Code: "not_found", Title: "Not found", Param: foreign.Field}
	switch foreign.Field {
	case "previous_response_id":
		p.Status = http.StatusBadRequest
		p.Code = "previous_response_not_found"
		p.Detail = "Previous response with id '" + id + "' not found."
	case "id":
		p.Param = "input"
		p.Detail = "Item with id '" + id + "' not found."
	default:
		p.Detail = "Object with id '" + id + "' not found."
	}
	return p
}
