package record

import (
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// Form tells how a call would fare at a fallback that serves only Chat Completions. The request history stores its
// values. It is 0 for the calls that earlier releases have recorded.
type Form uint8

const (
	formChat       Form = iota + 1
	formChatSchema      // with a response format or a strict tool
	formNotChat
)

// FindForm returns the form of a request.
func FindForm(rt *wire.Route, features correction.Features, hasStrictTools bool) Form {
	switch {
	case wires.NeedsMoreThanChat(rt):
		return formNotChat
	case hasStrictTools || features&correction.StructuredOutput != 0:
		return formChatSchema
	}
	return formChat
}

// A profile has no flag left, so it stores the form in two unused bits of its optional features.
const (
	formShift = 61
	formMask  = 3 << formShift
)

func (f Form) packWith(optional correction.Features) uint64 {
	return uint64(optional)&^formMask | uint64(f)<<formShift
}

func unpackForm(packed uint64) (Form, correction.Features) {
	return Form(packed & formMask >> formShift), correction.Features(packed &^ formMask)
}

// countFallbackNeeds adds n affected calls to the counts that tell which fallbacks could serve them.
func countFallbackNeeds(model *order.Reach, channel effect.Channel, form Form, n int64) {
	if channel.NoReroute {
		model.NoReroute += n
		return
	}
	if channel.OwnFormat {
		model.OwnFormat += n
	}
	switch form {
	case formChat:
		model.Chat += n
	case formChatSchema:
		model.Chat += n
		model.ChatSchema += n
	case formNotChat:
		model.NotChat += n
	}
}

// movesEmbeddings reports whether the fallback of the previewed correction can serve a request for embeddings.
func (p *plan) movesEmbeddings(q *correction.Request) bool {
	refusing := []*correction.Rule{{Correction: &p.c}}
	route := effect.NewRoute(p.models.Requested(q), effect.Constraints{SameModel: true})
	return route.Leave(p.models, route.Model.FallbackFor(refusing...), refusing)
}
