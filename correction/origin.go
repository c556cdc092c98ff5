package correction

import (
	"slices"
	"sync"
)

// An entry can serve a model that has another name: it is a listed snapshot or fine-tune of that model, or asks its
// provider for it. That model is an origin of the entry. A correction on a model also applies to the entries that have
// it as an origin, except for pins and failovers, which concern one entry. Package effect finds the origins.

// Origin is a model that an entry serves. The first fields mean the same as in Request.
type Origin struct {
	Model, Version, Derivative, BaseVersion string

	IsOtherVersion bool // The entry is a snapshot or a fine-tune, and not the model's current version.
	IsFallback     bool // The entry is the model's own fallback.
}

// EntryOrigins has the origins of one entry.
type EntryOrigins struct {
	Current   []Origin            // of the version that its name stands for
	ByVersion map[string][]Origin // of that version and of the listed ones
}

// Origins has the origins of a catalog's entries, by name. It is read-only, and nil if no entry has any.
type Origins map[string]*EntryOrigins

// Find returns the origins of an entry, or nil. A derivative without origins of its own has those of its model.
func (o Origins) Find(model, derivative string) *EntryOrigins {
	if derivative != "" && o[derivative] != nil {
		return o[derivative]
	}
	return o[model]
}

// visit calls a function with each origin of the entry and the version that a request is for.
func (o Origins) visit(r *Request, each func(Origin)) {
	entry := o.Find(r.Model, r.Derivative)
	if entry == nil {
		return
	}
	origins, isListed := entry.ByVersion[r.Version]
	if !isListed {
		origins = entry.Current
	}
	for _, origin := range origins {
		if !isListed && r.Version != "" {
			origin.Version = r.Version
			origin.BaseVersion = r.BaseVersion
		}
		each(origin)
	}
}

// originRequests are reused, because a request that reaches an expression cannot stay on the stack.
var originRequests = sync.Pool{New: func() any { return new(Request) }}

// judgeOrigins judges the rules again for each origin of the request.
func (s *search) judgeOrigins() {
	own := s.r
	own.Origins.visit(own, func(origin Origin) {
		request := originRequests.Get().(*Request)
		*request = *own
		request.Model = origin.Model
		request.Version = origin.Version
		request.Derivative = origin.Derivative
		request.BaseVersion = origin.BaseVersion
		request.Former = nil
		s.r = request
		s.own = own
		s.origin = origin
		s.judgeRules()
		*request = Request{} // Its strings can refer to a body.
		originRequests.Put(request)
	})
}

// followsOrigin reports whether a rule is judged for an origin of the request.
func (r *Rule) followsOrigin(q *query) bool {
	c := r.Correction
	if len(c.Scope.Models)+len(c.Scope.Versions) == 0 || c.Params.Pin != "" || c.IsFailover() || c.Scope.OnlyNamed {
		return false
	}
	// An origin without a version must not make a scope that includes unknown versions apply to every model.
	if len(c.Scope.Models) == 0 && q.origin.Version == "" && !slices.Contains(c.Scope.Versions, q.origin.BaseVersion) {
		return false
	}
	entry := q.own.findEntry()
	isJudgedAlready := len(c.Scope.Versions) == 0 && c.Scope.When == "" && slices.Contains(c.Scope.Models, entry)
	if isJudgedAlready || c.sparesAsFallback(entry, &q.origin) {
		return false
	}
	if r.detail == nil || r.detail.except == nil {
		return true
	}
	asSent := *q
	asSent.r = q.own
	return !r.detail.except.spares(&asSent, false) && !r.detail.except.spares(&asSent, true)
}

// sparesAsFallback reports whether an entry is another version to which the correction sends the model's callers.
func (c *Correction) sparesAsFallback(entry string, origin *Origin) bool {
	isFallback := c.Fallback == entry || c.Fallback == "" && c.Kind == Stop && origin.IsFallback
	return isFallback && origin.IsOtherVersion && !slices.Contains(c.Scope.Versions, origin.Version)
}

// findCountedOrigin returns the origin by which a correction's scope reaches the request, or "".
func (r *Request) findCountedOrigin(c *Correction) (model string) {
	if r.Origins == nil || slices.Contains(c.Scope.Models, r.Model) {
		return ""
	}
	r.Origins.visit(r, func(origin Origin) {
		if model == "" && slices.Contains(c.Scope.Models, origin.Model) {
			model = origin.Model
		}
	})
	return model
}
