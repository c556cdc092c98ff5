package agentlog

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/loops"
	"andon/internal/lib/words"
	"andon/internal/wire/toolcall"
)

// Bytes of a log's texts that a finding keeps.
const (
	maxCommand = 1000
	maxName    = 200
)

// sessionLog is one file while it is read.
type sessionLog struct {
	scanner *scanner
	file    logFile

	// What the latest records have said about the calls that follow.
	agent             Agent // empty until a record has told it
	session, subagent string
	folders           toolcall.Folders
	time              time.Time

	calls   map[uint64]bool    // by key
	threads map[uint64]*thread // by a hash of session and subagent
	codex   codexState

	isPostponed  bool // the file is for the scan's second pass
	unknown      int  // records of unknown kinds
	unknownKinds []string
}

// thread follows the calls of one agent or subagent, to find its loops.
type thread struct {
	finder loops.Finder
	recent []recentCall // the last loops.MaxCycle, oldest first

	loop         *Finding // nil unless the latest call belongs to a loop
	cycle, calls int      // of that loop
}

type recentCall struct {
	digest uint64
	call   *toolcall.Call
}

func (s *scanner) newLog(file logFile) *sessionLog {
	return &sessionLog{
		scanner: s,
		file:    file,
		time:    file.modified.UTC(),
		calls:   map[uint64]bool{},
		threads: map[uint64]*thread{},
		codex:   codexState{callIDs: map[uint64]int{}, commands: map[uint64]bool{}, runs: map[uint64]int{}},
	}
}

// startSession says to which session the following calls belong. A session without an ID is named after its file.
func (l *sessionLog) startSession(id string) {
	s := l.scanner
	if id == "" {
		id, _, _ = strings.Cut(filepath.Base(l.file.path), ".json")
	}
	if l.session != "" && l.session != id {
		l.folders.Start = ""
	}
	l.session = id
	if s.sessions.add(s.hash(string(l.agent), id)) {
		s.report.Sessions++
		s.report.SessionsByAgent[l.agent]++
	}
}

// noteFolder notes the working folder that a record names, if any. The first one of a session is its start folder.
func (l *sessionLog) noteFolder(folder string) {
	l.folders.Working = cmp.Or(folder, l.folders.Working)
	l.folders.Start = cmp.Or(l.folders.Start, folder)
}

// qualifyCallID adds the turn of a call to its ID. Some model servers give all calls one ID, so without the turn, the
// repeated calls of a loop would look like copies of one call.
func qualifyCallID(id, turn string) string {
	if id == "" {
		return ""
	}
	return turn + "/" + id
}

// addCall counts and checks a call, unless it is a copy of an earlier one.
func (l *sessionLog) addCall(call *toolcall.Call) {
	if call.Folders.Working == "" {
		call.Folders = l.folders
	}
	key, isNew := l.countCall(call)
	if isNew {
		l.classify(key, call)
	}
}

// countCall counts a call and looks for a loop. It returns a key that the copies of the call share. That key includes
// the arguments, because some model servers give different calls the same ID.
func (l *sessionLog) countCall(call *toolcall.Call) (key uint64, isNew bool) {
	s := l.scanner
	if l.session == "" {
		l.startSession("")
	}
	digest := loops.HashCall(s.seed, call.Name, call.Arguments)
	id := call.ID
	if id == "" {
		id = l.file.path + ":" + strconv.Itoa(len(l.calls))
	}
	key = s.hash(string(l.agent), id, strconv.FormatUint(digest, 16))
	if l.calls[key] {
		return key, false
	}
	l.calls[key] = true
	l.followLoops(key, recentCall{digest: digest, call: call}) // A fork can continue the loop of its parent.
	isNew = s.calls.add(key)
	if isNew {
		s.report.Calls++
		s.report.CallsByAgent[l.agent]++
	}
	return key, isNew
}

// classify adds the rules that a call, or a part of a script, matches to the findings of the call with a key.
func (l *sessionLog) classify(key uint64, call *toolcall.Call) {
	for _, match := range ready.Classify(call, nil) {
		command := match.Command
		if command == "" {
			command = describeCall(call)
		}
		l.addFinding(key, match.Rule.Name, command).Set = match.Rule.Set
	}
}

// addFinding returns the finding of a call and a rule, and creates it unless a copy of the call has done so.
func (l *sessionLog) addFinding(call uint64, rule, command string) *Finding {
	s := l.scanner
	key := findingKey{call: call, rule: rule}
	if s.findings[key] == nil {
		s.findings[key] = &Finding{
			Agent:   l.agent,
			Session: copyText(l.session, maxName),
			Time:    l.time,
			Rule:    rule,
			Command: copyText(command, maxCommand),
			Folder:  copyText(l.folders.Working, maxName),
			call:    call,
		}
		s.report.Findings = append(s.report.Findings, s.findings[key])
	}
	return s.findings[key]
}

// copyText returns the start of a text as valid UTF-8. It is a copy, so that a finding does not keep a whole line in memory.
func copyText(text string, limit int) string {
	return strings.Clone(words.Clip(strings.ToValidUTF8(text, "\ufffd"), limit))
}

func (l *sessionLog) followLoops(key uint64, latest recentCall) {
	name := l.scanner.hash(l.session, l.subagent)
	if l.threads[name] == nil {
		l.threads[name] = &thread{}
	}
	t := l.threads[name]
	if t.loop != nil && t.recent[len(t.recent)-t.cycle].digest != latest.digest {
		t.loop = nil
	}
	if len(t.recent) == loops.MaxCycle {
		t.recent = slices.Delete(t.recent, 0, 1)
	}
	t.recent = append(t.recent, latest)
	t.calls++
	if cycle := t.finder.Add(latest.digest); cycle > 0 {
		var calls []string
		for _, recent := range t.recent[len(t.recent)-cycle:] {
			calls = append(calls, words.Clip(describeCall(recent.call), maxCommand/cycle))
		}
		t.loop = l.addFinding(key, LoopRule, strings.Join(calls, "; "))
		t.cycle = cycle
		t.calls = cycle * loops.Repeats
	}
	if t.loop != nil {
		t.loop.Repeats = max(t.loop.Repeats, t.calls/t.cycle)
	}
}

// describeCall returns the command of a call to a shell, and the name and the arguments of any other call.
func describeCall(call *toolcall.Call) string {
	if call.Name == correction.ScriptTool {
		commands, _ := splitScript(string(call.Arguments))
		if len(commands) == 1 {
			return commands[0].Text
		}
	}
	var arguments struct {
		Command text `json:"command"`
		Cmd     text `json:"cmd"`
	}
	if decode(call.Arguments, &arguments) && arguments.Command+arguments.Cmd != "" {
		return string(arguments.Command + arguments.Cmd)
	}
	compact := call.Arguments.Clone()
	if compact.Compact() != nil {
		compact = call.Arguments
	}
	return call.Name + " " + string(compact)
}
