package order

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/golden"
	"andon/internal/lib/releases"
)

// TestSignedMessages_LeaveOutNewMembers protects a rolling upgrade. A gateway reads signed messages strictly, so one
// member that its release does not know would make it miss every later stop. With -update, the test writes a missing
// list from today's messages.
func TestSignedMessages_LeaveOutNewMembers(t *testing.T) {
	t.Parallel()
	isOptional := map[string]bool{}
	for _, message := range []any{Order{}, State{}, Lease{}, Emergency{}, Release{}, SnapshotAsk{}, Descent{}, Erasure{}, Probe{}, TranscriptAsk{}, SearchAsk{}, SharedJobs{}} {
		collectMembers(reflect.TypeOf(message), isOptional)
	}
	path := "testdata/members-" + releases.Latest().Commit + ".txt"
	list, err := os.ReadFile(path)
	if err != nil && golden.Updating() {
		golden.File(t, path, strings.Join(slices.Sorted(maps.Keys(isOptional)), "\n")+"\n")
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Fields(string(list))
	for member := range isOptional {
		if !isOptional[member] && !slices.Contains(released, member) && hasReleasedOwner(member, released) {
			t.Errorf("%s is new, so it needs the option omitzero or omitempty", member)
		}
	}
	for _, member := range released {
		if _, exists := isOptional[member]; !exists {
			t.Errorf("%s is gone, but stored messages have it", member)
		}
	}
}

// hasReleasedOwner reports whether the release had the type of a member. A new type is only sent inside a new member.
func hasReleasedOwner(member string, released []string) bool {
	owner, _, _ := strings.Cut(member, ":")
	return slices.ContainsFunc(released, func(known string) bool { return strings.HasPrefix(known, owner+":") })
}

// collectMembers adds the JSON members of a type and of the types in it, in the form order.Lease:nonce.
func collectMembers(typ reflect.Type, isOptional map[string]bool) {
	for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice || typ.Kind() == reflect.Map {
		typ = typ.Elem()
	}
	if typ.Kind() != reflect.Struct {
		return
	}
	for _, field := range reflect.VisibleFields(typ) {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		member := fmt.Sprint(typ, ":", name)
		if _, isKnown := isOptional[member]; !isKnown && name != "" && name != "-" {
			isOptional[member] = strings.Contains(options, "omit")
			collectMembers(field.Type, isOptional)
		}
	}
}
