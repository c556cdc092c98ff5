// Package agentlog finds dangerous calls and loops in the session logs that coding agents keep on a user's machine.
//
// It only reads. The formats are internal to the agents, so it recognizes a file by its content, counts records of a
// kind that it does not know, and reports every file that it could not read completely. Its time is linear in the size
// of the logs. Beside the list of files and a fixed number of hashes, it keeps only the findings and one session.
package agentlog

import (
	"context"
	"hash/maphash"
	"slices"
	"time"
)

// Agent is a coding agent, named as in `andon config hooks`.
type Agent string

// The agents whose logs this package reads.
const (
	ClaudeCode Agent = "claude-code"
	Codex      Agent = "codex"
	GeminiCLI  Agent = "gemini-cli"
)

// Agents lists the agents in the order in which to show them.
var Agents = []Agent{ClaudeCode, Codex, GeminiCLI}

var agentTitles = map[Agent]string{ClaudeCode: "Claude Code", Codex: "Codex", GeminiCLI: "Gemini CLI"}

// Title returns the agent's name for people.
func (a Agent) Title() string { return agentTitles[a] }

// LoopRule is the rule of a finding that is a loop.
const LoopRule = "loop"

// Report is the result of a scan.
type Report struct {
	Sessions int        `json:"sessions"` // Subagents count as part of their session.
	Calls    int        `json:"calls"`
	Skipped  int        `json:"skipped"`          // files that were not read, or only in part
	Unknown  int        `json:"unknown,omitzero"` // records of unknown kinds, which may have calls
	Findings []*Finding `json:"findings"`         // oldest first

	SessionsByAgent map[Agent]int `json:"-"`
	CallsByAgent    map[Agent]int `json:"-"`
	Skips           []Skip        `json:"-"`
	UnknownKinds    []string      `json:"-"` // the first few
}

// Finding is a dangerous call or a loop. The agent may have been refused, so the call need not have run.
type Finding struct {
	Agent   Agent     `json:"agent"`
	Session string    `json:"session"`
	Time    time.Time `json:"time"`
	Rule    string    `json:"rule"`
	Command string    `json:"command"` // for a loop, the calls of one cycle

	Set     string `json:"-"` // of the rule; empty for a loop
	Repeats int    `json:"-"` // of a loop's cycle
	Folder  string `json:"-"` // empty if the log does not say

	call uint64 // the key of the call
}

// CountFindings returns the numbers of dangerous calls and of loops. A call that matches several rules counts once.
func CountFindings(findings []*Finding) (dangerous, loops int) {
	calls := map[uint64]bool{}
	for _, finding := range findings {
		if finding.Rule == LoopRule {
			loops++
		} else {
			calls[finding.call] = true
		}
	}
	return len(calls), loops
}

// Skip is a file or a folder that was not read completely.
type Skip struct {
	Path   string
	Reason string // a sentence
}

// Progress says how far a scan is.
type Progress struct {
	FilesDone, Files, Calls int
}

type scanner struct {
	report   Report
	progress Progress
	notify   func(Progress)

	seed     maphash.Seed
	sessions recentSet
	calls    recentSet
	findings map[findingKey]*Finding

	// The output of `codex exec` waits for a second pass, because the session's own log has the same calls with their
	// times and folders.
	isFirstPass    bool
	postponed      []logFile
	codexOriginals recentSet // the sessions and the calls in Codex's own logs
}

// findingKey identifies a finding in all the files that have a copy of its call.
type findingKey struct {
	call uint64
	rule string
}

func newScanner(notify func(Progress)) *scanner {
	return &scanner{
		report:   Report{Findings: []*Finding{}, SessionsByAgent: map[Agent]int{}, CallsByAgent: map[Agent]int{}},
		notify:   notify,
		seed:     maphash.MakeSeed(),
		findings: map[findingKey]*Finding{},
	}
}

// Scan reads the logs in some places, and calls notify from time to time. It fails only if ctx ends.
func Scan(ctx context.Context, places []Place, notify func(Progress)) (*Report, error) {
	s := newScanner(notify)
	files, skips := listFiles(ctx, places)
	s.report.Skips = skips
	s.progress.Files = len(files)
	s.isFirstPass = true
	s.readFiles(ctx, files)
	s.isFirstPass = false
	s.readFiles(ctx, s.postponed)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	s.report.Skipped = len(s.report.Skips)
	slices.SortStableFunc(s.report.Findings, func(a, b *Finding) int { return a.Time.Compare(b.Time) })
	return &s.report, nil
}

// readFiles reads files until ctx ends, and reports those that it cannot read completely.
func (s *scanner) readFiles(ctx context.Context, files []logFile) {
	for _, file := range files {
		if ctx.Err() != nil {
			return
		}
		s.showProgress()
		postponed := len(s.postponed)
		reason := s.readFile(ctx, file)
		if reason != "" {
			s.report.Skips = append(s.report.Skips, Skip{Path: file.path, Reason: reason})
		}
		if len(s.postponed) == postponed {
			s.progress.FilesDone++
		}
	}
}

func (s *scanner) showProgress() {
	s.progress.Calls = s.report.Calls
	s.notify(s.progress)
}

// hash returns the same number for the same texts during one scan.
func (s *scanner) hash(texts ...string) (sum uint64) {
	type link struct {
		previous uint64
		text     string
	}
	for _, text := range texts {
		sum = maphash.Comparable(s.seed, link{sum, text})
	}
	return sum
}

// recentSize is the least number of hashes that a recentSet remembers.
const recentSize = 250_000

// recentSet is a set that forgets its oldest members, so that its memory is bounded. Its zero value is empty.
type recentSet struct {
	current, previous map[uint64]struct{}
}

// add adds a hash, and reports whether it is new.
func (s *recentSet) add(hash uint64) (isNew bool) {
	isNew = !s.has(hash)
	if s.current == nil || len(s.current) >= recentSize {
		s.previous = s.current
		s.current = map[uint64]struct{}{}
	}
	s.current[hash] = struct{}{}
	return isNew
}

// has reports whether the set still has a hash.
func (s *recentSet) has(hash uint64) bool {
	_, isCurrent := s.current[hash]
	_, isPrevious := s.previous[hash]
	return isCurrent || isPrevious
}
