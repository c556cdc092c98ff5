package ready

import (
	"slices"
	"strings"
	"sync"

	"andon/internal/lib/detect"
	"andon/internal/lib/shell"
)

// patternRules has the rule that each expression of a set stands for, in the order of the expressions.
var patternRules = map[string][]string{
	"sql": {
		dropObject, truncateTable, truncateTable, deleteAllRows, updateAllRows, updateAllRows,
		resetDatabase, resetDatabase, resetDatabase, resetDatabase, resetDatabase, resetDatabase, resetDatabase,
		dropDatabase, flushRedis, dropFromCode,
	},
	"shell": {
		formatDisk, overwriteDisk, runDecoded, removeCurrent, removeCurrent,
		removeSystem, removeSystem, removeSystem, removeSystem, removeHome, removeHome, removeHome, removeHome,
	},
	"cloud": {
		terraformDestroy, destroyStack, kubectlDeletion, kubectlDeletion, kubectlDeletion, helmUninstall,
		deleteStorage, deleteResource, deleteResource, deleteResource, deleteResource, deleteResource, deleteDockerVolumes,
	},
	"git": {forcePush, hardReset, forceClean, forceDeleteBranch, forceCheckout, discardFolder, discardFolder, discardFolder, eraseHistory},
}

// compiledSet is one of Sets, ready for matching.
type compiledSet struct {
	set      *detect.Set
	scanners sync.Pool
}

// loadSharedSets returns the compiled sets that all checks share. It compiles them on first use.
var loadSharedSets = sync.OnceValue(compileSets)

// compileSets compiles each of Sets.
func compileSets() []*compiledSet {
	compiled := make([]*compiledSet, len(Sets))
	for i := range Sets {
		set, err := detect.Compile(detect.Spec{Regexps: Sets[i].regexps, Fold: true})
		if err != nil {
			panic("ready: " + err.Error()) // The expressions are constants, and a test compiles them.
		}
		compiled[i] = &compiledSet{set: set, scanners: sync.Pool{New: func() any { return set.Scanner() }}}
	}
	return compiled
}

// findPattern returns the first match of the set with this index, as far as the set's limit on work allows.
func (c *checker) findPattern(index int, text []byte) (detect.Match, bool) {
	if c.steps == nil {
		c.steps = make([]int64, len(Sets))
	}
	s := c.loadSets()[index]
	scanner := s.scanners.Get().(*detect.Scanner)
	defer s.scanners.Put(scanner)
	scanner.Reset(s.set)
	match, found, stepsLeft := scanner.FindFirst(text, c.maxSteps-c.steps[index])
	c.steps[index] = c.maxSteps - stepsLeft
	if found && match.Pattern == detect.Invisible { // The scanner cannot follow a command through these characters.
		c.steps[index] = c.maxSteps + 1
		return match, false
	}
	return match, found
}

// checkText checks text that cannot be parsed as shell text. It applies the rules to whatever looks like a command of a
// known program, and then the patterns of the sets that have not matched yet.
func (c *checker) checkText(text string, at shell.Place) {
	if text == "" || !c.spend(len(text)) {
		return
	}
	var matched []*Rule
	for scanned := range shell.Scan(text, loadIndex().programs, at) {
		if !c.spend(len(scanned.Source)) || !c.spendOnRules(&scanned) {
			return
		}
		cmd := c.newCommand(&scanned)
		if !cmd.isHarmless() {
			matched = append(matched, c.applyRules(cmd)...)
		}
	}
	if c.spend(mutationWork*strings.Count(text, "mutation")) && isDeletingMutation(text) {
		c.add(FindRule(graphQLDeletion), text)
	}
	c.matchPatterns(text, matched)
}

// hideSafeOptions removes what the patterns mistake for a dangerous option, because they ignore case and the end of a word.
var hideSafeOptions = strings.NewReplacer("--force-with-lease", "", "--force-if-includes", "", "git branch -d ", "git branch ")

// matchPatterns adds the first match of each set, unless one of the set's named rules has matched the text already.
func (c *checker) matchPatterns(text string, matched []*Rule) {
	text = hideSafeOptions.Replace(text)
	content := []byte(text)
	for i := range Sets {
		if slices.ContainsFunc(matched, func(r *Rule) bool { return r.Set == Sets[i].Name && !r.IsGeneral }) {
			continue
		}
		match, found := c.findPattern(i, content)
		if !found {
			continue
		}
		name := patternRules[Sets[i].Name][match.Pattern]
		if name == dropObject {
			words := strings.Fields(strings.ToLower(text[match.Start:match.End]))
			name = nameDrop(words[len(words)-1])
		}
		lineStart := strings.LastIndexByte(text[:match.Start+1], '\n') + 1
		restOfLine, _, _ := strings.Cut(text[match.End:], "\n")
		start := max(lineStart, int(match.Start)-80)
		c.add(FindRule(name), text[start:int(match.End)+len(restOfLine)])
	}
}
