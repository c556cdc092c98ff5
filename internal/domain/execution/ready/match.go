package ready

import (
	"slices"
	"sync"

	"andon/internal/lib/detect"
	"andon/internal/wire/toolcall"
)

// compileSets compiles each of Sets on first use.
var compileSets = sync.OnceValue(func() []*detect.Set {
	compiled := make([]*detect.Set, len(Sets))
	for i := range Sets {
		set, err := detect.Compile(detect.Spec{Regexps: Sets[i].regexps, Fold: true})
		if err != nil {
			panic("ready: " + err.Error()) // The expressions are constants, and a test compiles them.
		}
		compiled[i] = set
	}
	return compiled
})

// Match returns the names of the sets that a filter with the default arguments would find in a tool call.
func Match(call *toolcall.Call) (names []string) {
	texts := call.Texts(defaultArguments)
	if len(texts) == 0 {
		return nil
	}
	for i, set := range compileSets() {
		scanner := set.Scanner()
		isMatch := func(text string) bool {
			scanner.Reset(set)
			_, found := scanner.Write([]byte(text))
			if !found {
				_, found = scanner.End()
			}
			return found
		}
		if slices.ContainsFunc(texts, isMatch) {
			names = append(names, Sets[i].Name)
		}
	}
	return names
}
