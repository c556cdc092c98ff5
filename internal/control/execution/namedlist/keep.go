package namedlist

import (
	"fmt"
	"maps"
	"slices"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	named "andon/internal/lib/list"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// An entry that an operator adds by hand stays on the list when a file without it is loaded. Otherwise the
// next scheduled load of a feed would silently end a block.

// keepAddedByHand returns the loaded set with the entries that were added by hand to the old version, whose content is
// was. kept is the number of those that the file lacks.
func keepAddedByHand(old *state.ListRecord, was, loaded *named.Set) (set *named.Set, kept int64, err error) {
	set, hashes, err := loaded.Keeping(was, slices.Collect(maps.Keys(old.AddedByHand)))
	if err != nil {
		return nil, 0, api.BadField("body", describeInputError(err))
	}
	return set, int64(slicesx.Count(hashes, func(h uint64) bool { return old.AddedByHand[h] == h })), nil
}

// keptWarning tells the operator that the list has more entries than the file.
func keptWarning(name string, kept int64) api.Warning {
	return api.Warning{Code: "list_kept", Field: "body", Detail: fmt.Sprintf(
		"The list keeps %s that operators added manually and that the file lacks. To remove such entries, load the file with --drop-added (API: drop_added=true), or run: %s",
		words.Plural(kept, "entry"), words.Command("callers", "lists", "remove", name, "ENTRY"))}
}

// recordSpellings notes in b which of the added users were not given in their canonical spelling, so that each
// user counts once. It returns a warning if the entries cannot be remembered as added by hand.
func recordSpellings(l *state.ListRecord, set *named.Set, b *entry.ListBody, entries []string) []api.Warning {
	if b.ByHand == nil || len(l.AddedByHand)+len(b.ByHand) > state.MaxAddedByHand {
		return []api.Warning{{Code: "list_not_kept", Field: "entries",
			Detail: "The list has too many manually added entries to track, so the next file that you load will remove these entries. Add them to that file to keep them."}}
	}
	b.Spellings = map[string]string{}
	for _, e := range entries {
		if hashes, _ := set.Hashes(e); len(hashes) == 2 { // errors were reported when b.ByHand was computed
			pair := hexHashes(hashes)
			b.Spellings[pair[0]] = pair[1]
		}
	}
	return nil
}
