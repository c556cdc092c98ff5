package state

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/ready"
)

// Title states the effect of a correction, and counts the callers on its list: "3 users of initech blocked".
func (s *State) Title(c *correction.Correction) string {
	return s.Word(c).Title
}

// Word states the effect of a correction as a title, a command and a result.
func (s *State) Word(c *correction.Correction) correction.Wording {
	return c.DescribeInContext(s.MeasureList(c), s.FindContext(c))
}

// FindContext returns what the title of a correction says beyond its own fields.
func (s *State) FindContext(c *correction.Correction) correction.Context {
	var context correction.Context
	context.App, context.WholeApp = s.findCommonApp(c.Scope.Keys)
	if f := c.Params.Filter; f != nil && len(f.Patterns) == 0 && len(f.Regexps) > 0 {
		_, others := ready.Label(&c.Params)
		context.ReadyMade = len(others) == 0
	}
	return context
}

// FindApp returns the application of an API key, or "" if the key has none or several.
func (s *State) FindApp(key string) string {
	record := s.Keys[key]
	if record == nil {
		return ""
	}
	found := ""
	for _, attribute := range record.Attributes {
		app, isApp := strings.CutPrefix(attribute, AppAttribute)
		if isApp && found != "" {
			return ""
		} else if isApp {
			found = app
		}
	}
	return found
}

// NameKey names an API key in a sentence: "nightly-agent" if it is the only key of that application, or else
// "API key k-2 (nightly-agent)" or "API key k-2".
func (s *State) NameKey(key string) string {
	app, isWhole := s.findCommonApp([]string{key})
	switch {
	case isWhole:
		return app
	case app != "":
		return "API key " + key + " (" + app + ")"
	}
	return "API key " + key
}

// maxScannedKeys bounds the time for which a title holds the state's lock. With more API keys, titles keep their IDs.
const maxScannedKeys = 1000

// findCommonApp returns the application that all these API keys belong to, and whether it has no other valid key.
func (s *State) findCommonApp(keys []string) (app string, isWhole bool) {
	if len(keys) == 0 || len(keys) > maxScannedKeys {
		return "", false
	}
	app = s.FindApp(keys[0])
	if app == "" || slices.ContainsFunc(keys, func(key string) bool { return s.FindApp(key) != app }) {
		return "", false
	}
	if len(s.Keys) > maxScannedKeys {
		return app, false
	}
	attribute := AppAttribute + app
	for id, other := range s.Keys {
		if other.RevokedAt.IsZero() && slices.Contains(other.Attributes, attribute) && !slices.Contains(keys, id) {
			return app, false
		}
	}
	return app, true
}

// MeasureList returns the size of the only list in a correction's scope, or else the zero value. For a correction that
// has ended, it is the size at that time.
func (s *State) MeasureList(c *correction.Correction) correction.ListSize {
	if len(c.Scope.Lists) != 1 {
		return correction.ListSize{}
	}
	if r := s.Correction(c.ID); r != nil && r.listAtEnd != nil {
		return *r.listAtEnd
	}
	if l := s.Lists[c.Scope.Lists[0]]; l != nil {
		return l.measureFor(c.Scope.Orgs)
	}
	return correction.ListSize{}
}

// keepListSize remembers the size of the list when a correction ends, because the list may change or be deleted later.
func (s *State) keepListSize(r *Record) {
	if !r.EndRecorded() {
		r.listAtEnd = nil
	} else if len(r.Scope.Lists) == 1 {
		r.listAtEnd = new(s.MeasureList(&r.Correction))
	}
}
