package change

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// DescribePrompt returns the record of a gateway's report.
func DescribePrompt(c order.PromptChange) Record {
	var parts []string
	if c.Added+c.Removed > 0 {
		parts = append(parts, fmt.Sprintf("%s added, %d removed", words.Plural(int64(c.Added), "line"), c.Removed))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Tools))[:min(len(c.Tools), order.MaxChangedTools)] {
		parts = append(parts, "tool `"+cleanName(name)+"` "+cleanName(c.Tools[name]))
	}
	if c.MoreTools > 0 {
		parts = append(parts, words.Plural(int64(c.MoreTools), "more tool"))
	}
	what, model := "System prompt", cleanName(c.Model)
	if c.Added+c.Removed == 0 {
		what = "Tools"
	}
	source := model + " (" + cleanName(c.API) + ")"
	if c.Key != "" {
		source = order.DescribeSender(cleanName(c.Key)) + " on " + source
	}
	says := what + " of " + source + ": " + strings.Join(parts, ", ")
	details := &PromptDetails{
		Key: cleanName(c.Key), Since: c.At.UTC().Add(-samplingDelay), Hashes: mergeHashes(order.PromptHashes{}, c.Hashes),
		Edit: order.PromptEdit{
			Added:   mergeLists(nil, c.Edit.Added, order.MaxEditedLines),
			Removed: mergeLists(nil, c.Edit.Removed, order.MaxEditedLines),
			Kept:    mergeLists(nil, c.Edit.Kept, order.MaxKeptLines),
		},
		Summary:      strings.Join(parts, ", "),
		ChangesTools: len(c.Tools) > 0,
		IsTooLarge:   max(c.Added, c.Removed) > order.MaxEditedLines,
	}
	shown := api.RecentChange{At: c.At.UTC(), Kind: api.ChangePrompt, Says: says, Model: model}
	return Record{RecentChange: shown, Subject: "prompt of " + source, Digest: cleanName(c.Digest), Prompt: details}
}

// cleanName limits a name that a caller or a gateway has chosen, and removes what could mislead its reader.
func cleanName(name string) string {
	return strings.Join(strings.FieldsFunc(words.Clip(name, 256), func(r rune) bool { return r < ' ' || words.Misleads(r) }), " ")
}

// Setup is what a gateway reports about its configuration. The entries of early releases have no Settings.
type Setup struct {
	Settings map[string]string `json:"settings,omitempty"`         // digests, by setting
	Current  map[string]string `json:"current_versions,omitempty"` // by model
}

// ReadSetup returns the setup in a heartbeat.
func ReadSetup(b *order.Beat) Setup {
	s := Setup{Current: map[string]string{}}
	if len(b.Settings) <= order.MaxModelNames {
		s.Settings = b.Settings
	}
	for i := range b.Names {
		if m := &b.Names[i]; m.Current != "" {
			s.Current[m.Name] = m.Current
		}
	}
	return s
}

// Equal reports whether two setups are the same.
func (s Setup) Equal(other Setup) bool {
	return maps.Equal(s.Settings, other.Settings) && maps.Equal(s.Current, other.Current)
}

// MarkDetector notes that a session filter uses a detector, if the record is about that detector's setting.
func (r *Record) MarkDetector(name string) {
	if r.Subject == cleanName("detectors."+name) && !r.AffectsReviews {
		r.AffectsReviews = true
		r.Says += ". A session filter uses this detector"
	}
}

// CompareSetups returns a record for each difference. where names the gateway, and ends each description.
func CompareSetups(before, after Setup, where string, now time.Time) (records []Record) {
	for _, model := range slices.Sorted(maps.Keys(after.Current)) {
		if was, is := before.Current[model], after.Current[model]; was != "" && was != is {
			records = append(records, describeVersion(model, "configuration", was, is, where, now))
		}
	}
	if len(before.Settings) == 0 || len(after.Settings) == 0 {
		return records
	}
	for _, name := range slicesx.Union(slices.Collect(maps.Keys(before.Settings)), slices.Collect(maps.Keys(after.Settings))) {
		was, is, how := before.Settings[name], after.Settings[name], "changed"
		switch {
		case was == is:
			continue
		case was == "":
			how = "was added"
		case is == "":
			how = "was removed"
		}
		model, isModel := strings.CutPrefix(name, "models.")
		if !isModel {
			model = ""
		}
		v := api.RecentChange{At: now.UTC(), Kind: api.ChangeConfiguration, Says: "Setting gateway." + cleanName(name) + " " + how + " " + where, Model: cleanName(model)}
		records = append(records, Record{RecentChange: v, Subject: cleanName(name), Digest: cleanName(is)})
	}
	return records
}

// UpperBoundNote explains why a list of a change's requests is not exact.
const UpperBoundNote = "This is an upper bound. It includes requests whose prompt or version Andon cannot identify, " +
	"for example because the prompt has varying parts."

// DescribeOutcomes says how the requests on one side of a change ended. isPartial says that records are missing.
func DescribeOutcomes(side *api.ChangeOutcomes, isPartial bool) string {
	switch {
	case !isPartial:
		return side.Describe()
	case side.Requests == 0:
		return "Unknown, because request records are missing"
	}
	return side.Describe() + ", in a partial count"
}

// DescribeReach says who got a change, such as "74 requests from 37 users of 2 customers".
func DescribeReach(r *api.ChangeReach) string {
	if r.Requests == 0 && len(r.Missing) > 0 {
		return "An unknown number of requests, because records are missing"
	}
	text := words.Plural(r.Requests, "request")
	before := " from "
	if r.Truncated {
		before = " from at least "
	}
	if r.Users > 0 {
		text += before + words.Plural(r.Users, "user")
		before = " of "
	}
	if r.Customers > 0 {
		text += before + words.Plural(r.Customers, "customer")
	}
	switch {
	case len(r.Missing) > 0:
		return text + ", but some records are missing"
	case r.UpperBound:
		return "At most " + text
	}
	return text
}

// DescribeStatus says whether a change has been undone. It returns "" if there is nothing to say.
func DescribeStatus(v api.RecentChange) string {
	returned := "The application has gone back to the earlier prompt"
	if v.Kind == api.ChangeVersion {
		returned = "The model has gone back to the earlier version"
	}
	switch {
	case v.GoneBack && v.Rollback != "":
		return returned + ", so rollback " + v.Rollback + " is no longer needed."
	case v.GoneBack:
		return returned + "."
	case v.KeysLeft > 0:
		return "The rollback of " + v.ID + " does not cover " + words.Plural(int64(v.KeysLeft), "caller") + " with the same edit."
	case v.Rollback != "":
		return "Rolled back by " + v.Rollback + "."
	case v.Undoes != "":
		return "This undoes " + v.Undoes + "."
	}
	return ""
}

// LiftReason is the suggested reason for lifting a rollback that is no longer needed.
const LiftReason = "the change was reverted"

// OffersRollback reports whether a change is still in effect, and Andon can try to undo it.
func OffersRollback(v *api.ChangeDetail) bool {
	return v.CannotRollBack == "" && (v.Rollback == "" || v.KeysLeft > 0) && !v.GoneBack && v.Undoes == ""
}

// CleanVersion returns the model name in a provider's response in the form in which Andon stores and compares it.
func CleanVersion(name string) string { return cleanName(name) }
