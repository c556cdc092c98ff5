package gateway

import (
	"crypto/sha256"
	"strings"

	"andon/correction"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/identity"
	"andon/internal/wire/scan"
)

// This file describes what a caller has chosen about a request, so that a failover can tell one caller's errors from
// everyone's.

// findCaller returns the request's source without its shape. It uses only verified identities, because a caller could
// otherwise pose as several. Callers without any identity differ by their address.
func (x *exchange) findCaller() failover.Source {
	who := x.call.caller
	caller := failover.Hash(0, who.Key, who.User)
	switch {
	case who.Org != "":
		return failover.Source{failover.Hash(0, who.Org), caller}
	case who.Key != "":
		return failover.Source{failover.Hash(1, who.Key), caller}
	case who.User != "":
		return failover.Source{caller, caller}
	}
	address := x.g.proxies.FindCallerAddress(x.r).As16()
	return failover.Source{failover.Hash(2, string(address[:])), caller}
}

// findSource returns the request's source. It reads the body again, so it is only for failures and failovers. A stream
// that has begun may have freed its body, so its shape is unknown.
func (x *exchange) findSource() failover.Source {
	if x.failover.hasSource() {
		return x.failover.source
	}
	source := x.findCaller()
	if !x.outcome.hasResponded() {
		source[2] = x.hashShape()
	}
	return source
}

// hashForm returns a hash of the choices that can make a provider say that it does not have a model: the path, the API
// version, beta headers, features and other models. Streaming is not among them.
func (x *exchange) hashForm() uint64 {
	path := x.r.URL.Path
	if x.rt.Model != "" {
		path, _, _ = strings.Cut(path, x.rt.Model)
	}
	traits := x.wr.Traits()
	form := failover.Hash(uint64(x.env.Features&^correction.Streaming), x.rt.API, path, x.r.Header.Get(traits.VersionHeader), x.r.Header.Get(traits.BetaHeader))
	for parameter := range strings.SplitSeq(x.r.URL.RawQuery, "&") {
		if name, _, _ := strings.Cut(parameter, "="); name != "" && name != "alt" && !strings.HasSuffix(name, "key") {
			form = failover.Hash(form, parameter)
		}
	}
	return failover.Hash(form, x.env.Others...)
}

// hashShape adds to the form the names of the body's parameters, its routing options and the caller's own provider key.
func (x *exchange) hashShape() uint64 {
	var parameters uint64 // a sum, so that their order does not matter
	s := scan.New(x.body)
	defer s.Free()
	s.Members(func(member []byte) {
		switch name := string(member); name {
		case "stream", "stream_options":
			s.Skip()
		case "provider", "providerOptions":
			parameters += failover.Hash(0, name, string(s.Bytes(s.Skip())))
		default:
			parameters += failover.Hash(0, name)
			s.Skip()
		}
	})
	var key [sha256.Size]byte
	if !x.ownKey(x.call) {
		secret, _ := identity.FindKey(x.r)
		key = sha256.Sum256([]byte(secret))
	}
	return failover.Hash(x.hashForm()+parameters, string(key[:]))
}
