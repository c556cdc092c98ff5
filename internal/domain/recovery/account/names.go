package account

import (
	"cmp"
	"strings"

	"andon/correction"
	"andon/internal/lib/words"
)

// NameSome returns a noun with the names that it stands for, such as "the models a and b".
func NameSome(noun string, names []string) string {
	if len(names) > 1 {
		noun += "s"
	}
	return "the " + noun + " " + words.AndFew(names, maxNamed)
}

// NameModels names the models of a scope, in which no name stands for all models.
func NameModels(models []string) string {
	switch len(models) {
	case 0:
		return "all models"
	case 1:
		return "the model " + models[0]
	}
	return "the models " + words.And(models)
}

// NameVersion returns a phrase such as "version 2 of large". It leaves out the model if the version's name includes it.
// version is empty if the model has none, or if the reader may not know it.
func NameVersion(model, version string) string {
	switch {
	case version == "":
		return "a version of " + model
	case strings.HasPrefix(version, model):
		return "version " + version
	}
	return "version " + version + " of " + model
}

// kindNouns has the general name of each kind of correction.
var kindNouns = map[correction.Kind]string{
	correction.Stop:       "a stop",
	correction.Access:     "an access restriction",
	correction.Rate:       "a usage limit",
	correction.Capability: "a feature restriction",
	correction.Use:        "a restriction of permitted uses",
}

// NameCorrection names a correction by its kind and its models, such as "a stop on the model a". It names no caller.
func NameCorrection(c *correction.Correction) string {
	name := cmp.Or(kindNouns[c.Kind], "a correction")
	switch {
	case c.IsFailover():
		name = "a failover"
	case c.Action() == correction.ActionBlock:
		name = "a block"
	case c.Params.Filter != nil:
		name = "a filter"
	case c.Params.Pin != "":
		name = "a version pin"
	}
	if c.Params.Filter.UsesFingerprint() {
		name = "a prompt filter"
	}
	if c.RollsBack != "" {
		name = "a rollback"
	}
	if stopsWholeVersions(c) {
		return name + " on " + NameSome("version", c.Scope.Versions)
	}
	if len(c.Scope.Versions) > 0 && c.Kind == correction.Stop {
		name += " on " + NameSome("version", c.Scope.Versions)
	} else if len(c.Scope.Models) > 0 {
		name += " on " + NameSome("model", c.Scope.Models)
	}
	if c.Action() == correction.ActionAllowOnly { // Its scope has the callers who keep their access.
		return name + " for all but selected callers"
	}
	if !c.CoversWholeModels() {
		name += " for some callers"
	}
	return name
}

// stopsWholeVersions reports whether a correction stops certain versions for all callers.
func stopsWholeVersions(c *correction.Correction) bool {
	rest := *c
	rest.Scope.Versions = nil
	return c.Action() == correction.ActionStop && len(c.Scope.Versions) > 0 && rest.CoversWholeModels()
}

// describeCallers counts the callers in a scope, as a phrase such as " for 2 end users". It never claims that all
// users are covered, because the correction may have exceptions.
func describeCallers(s *correction.Scope) string {
	text := ""
	switch {
	case len(s.Users) > 0:
		text = words.Plural(int64(len(s.Users)), "end user")
	case len(s.Sessions) > 0:
		text = words.Plural(int64(len(s.Sessions)), "agent session")
	case len(s.Keys) > 0:
		text = words.Plural(int64(len(s.Keys)), "API key")
	case len(s.Lists)+len(s.IPs)+len(s.Tiers)+len(s.Countries)+len(s.Attributes)+len(s.Surfaces) > 0:
		text = "selected users"
	case len(s.Orgs) > 0:
		text = words.Plural(int64(len(s.Orgs)), "organization")
	}
	if len(s.Versions)+len(s.Tools)+len(s.UseCases) > 0 || s.When != "" {
		text = words.Join(" of ", "some requests", text)
	}
	if text == "" {
		return ""
	}
	return " for " + text
}
