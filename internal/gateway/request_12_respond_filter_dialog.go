package gateway

import (
	"context"
	"strings"

	"andon/internal/gateway/filter"
	"andon/internal/gateway/lastprompt"
	"andon/internal/lib/detect"
)

// A guard model judges a response together with its prompt. That comes from the request's body, from the client's last
// message in a realtime session, or from an earlier check.

// withDialog returns the context for the filters on the response.
func (x *exchange) withDialog(ctx context.Context) context.Context {
	if !x.catalog.HasGuardModel {
		return ctx
	}
	return filter.WithDialog(ctx, x.findDialog)
}

// findDialog returns the conversation of the request, or nil. A stream must call it before it releases the body.
func (x *exchange) findDialog() *detect.Dialog {
	if x.dialog.Load() == nil && !x.rt.Upgrade && !x.env.Form {
		x.dialog.Store(filter.ReadDialog(x.wr, x.rt, x.body))
	}
	return x.dialog.Load()
}

// noteClientMessage keeps an event of a realtime session as the prompt, if it has a message.
func (x *exchange) noteClientMessage(event []byte) {
	if !x.catalog.HasGuardModel {
		return
	}
	if dialog := filter.ReadDialog(x.wr, x.rt, event); dialog.HasPrompt() {
		x.dialog.Store(dialog)
	}
}

// rememberPrompt keeps the prompt of an allowed check for the checks of its response.
func (k *checkState) rememberPrompt(c *call) {
	x := k.x
	if !x.catalog.HasGuardModel {
		return
	}
	if dialog := filter.ReadDialog(x.wr, x.rt, x.body); dialog.HasPrompt() {
		x.g.lastPrompts.Store(k.namePrompt(c), dialog)
	}
}

// recallPrompt gives a check without a prompt the one that an earlier check had.
func (k *checkState) recallPrompt(c *call) {
	x := k.x
	if x.catalog.HasGuardModel && !x.findDialog().HasPrompt() {
		x.dialog.Store(x.g.lastPrompts.Find(k.namePrompt(c)))
	}
}

// namePrompt returns a key that the checks of one agent session, or of one request through LiteLLM, have in common.
func (k *checkState) namePrompt(c *call) lastprompt.Key {
	x := k.x
	if x.hook == nil || x.sessions.recorded == "" {
		return lastprompt.Key{Request: x.id}
	}
	return lastprompt.Key{
		Org:     strings.Clone(c.req.Org),
		APIKey:  strings.Clone(c.req.Key),
		User:    strings.Clone(first(c.req.Users)),
		Session: strings.Clone(x.sessions.recorded),
	}
}
