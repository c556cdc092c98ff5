package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/sensitive"
	"andon/order"
)

// correctionForm holds the New correction form as it was typed.
type correctionForm struct {
	url.Values
	Missing    string // what to fill in next
	Wrong      string // why a value is rejected
	wrongField string
}

// buildRequest turns the form into the API request. The preview, the summary, the button and the stored correction
// all come from its result. If ok is false, Wrong or Missing says why.
func (f *correctionForm) buildRequest() (n api.NewCorrection, ok bool) {
	n = api.NewCorrection{
		Scope: f.readScope(), Except: f.readExceptions(), StartIn: f.readDuration("start"), For: f.readDuration("duration"),
		Reason: f.read("reason"), PublicReason: f.read("public_reason"), Incident: f.read("incident"), Ticket: f.read("ticket"),
	}
	f.readAction(&n)
	f.require(n.Scope.All || !n.Scope.HasOnly(0), "Choose a scope")
	if n.Scope.All && !n.Scope.HasOnly(0) {
		f.reject("all", "“Apply to all traffic” cannot be combined with a condition. Clear one of them.")
	}
	switch preset := f.read("for"); {
	case preset == "custom":
		f.require(n.For > 0, "Enter the custom duration")
	case preset != "" && n.For > 0:
		f.reject("duration", "You also selected another duration. Select “Custom”, or clear this field.")
	case preset != "":
		n.For = f.readDuration("for")
	}
	if f.read("share") != "" {
		if n.Share = f.readNumber("share") / 100; n.Share <= 0 || n.Share > 1 {
			f.reject("share", "Enter a number above 0 and up to 100.")
		}
	}
	if f.read("shadow") != "" {
		n.Mode = correction.Shadow
	}
	n.Accept = strings.Fields(f.read("accept"))
	f.listFurtherBlocks(n) // It rejects an invalid value.
	return n, f.Wrong == "" && f.Missing == ""
}

// readAction reads the fields of the selected action, and no others.
func (f *correctionForm) readAction(n *api.NewCorrection) {
	action, p := f.Action(), &n.Params
	n.Fallback = f.read(action.Name + "_fallback")
	n.Quiet, n.AcceptOlder = f.read(action.Name+"_quiet") != "", f.read("accept_older") != ""
	switch action.Name {
	case "block":
		n.Kind, p.Mode, p.Linked = correction.Access, "block", f.readList("linked")
		f.require(n.Scope.All || !n.Scope.HasOnly(correction.DimModels), "Name the callers to block")
	case "allow":
		n.Kind, p.Mode = correction.Access, "allow_only"
		f.require(!n.Scope.HasOnly(correction.TargetDims), "Name the callers who keep access")
	case "limit":
		n.Kind, *p = correction.Rate, f.readLimit()
		n.InsteadOf = f.read("instead_of")
	case "filter":
		n.Kind = correction.Capability
		*p = f.readFilter()
		n.Prompt.Common = f.read("common") != ""
		if n.Prompt.Common && !p.Filter.UsesFingerprint() {
			f.reject("common", "This applies only to the prompt of a request. Select “Leave out”.")
		}
	case "hold":
		n.Kind = correction.Capability
		*p = f.readToolHold()
	case "disable":
		n.Kind, p.Disable = correction.Capability, f.readList("feature")
		for _, name := range f.readList("tools") {
			p.Disable = append(p.Disable, "tool:"+strings.TrimPrefix(name, "tool:"))
		}
		f.require(len(p.Disable) > 0, "Enter a tool or select a feature")
	case "cap":
		n.Kind, p.Clamp = correction.Capability, map[string]float64{}
		for _, x := range action.listFields() {
			if f.isEdited(x) {
				p.Clamp[x.Name] = f.readNumber(x.Name)
			}
		}
		f.require(len(p.Clamp) > 0, "Enter a maximum for at least one value")
	case "instruct":
		n.Kind, p.Instruct = correction.Capability, f.readInstruction()
	case "rollback":
		n.Kind, p.Pin = correction.Capability, f.read("pin")
		f.require(len(n.Scope.Models) > 0, "Select a model")
		f.require(p.Pin != "", "Select a version")
	case "prohibit":
		n.Kind, p.UseCase = correction.Use, f.read("use")
		if p.Detector = f.read("detector"); p.Detector != "" {
			p.Basis = "inferred"
		}
		if n.AcknowledgeIn = f.readDuration("acknowledge"); n.AcknowledgeIn > 0 {
			p.Action = "acknowledge"
		}
		f.require(p.UseCase != "", "Select a use case")
	case "failover":
		n.Kind = correction.Stop
		*p = correction.FailoverParams()
		f.require(len(n.Scope.Models) > 0, "Select a model")
	case "stop":
		n.Kind, p.Level = correction.Stop, f.read("level")
	default:
		if f.read("do") != "" {
			f.reject("do", "This action does not exist. Choose one of the listed actions.")
		}
		f.require(n.Scope.All || !n.Scope.HasOnly(0), "Choose an action and a scope")
		f.require(false, "Choose an action")
	}
}

func (f *correctionForm) readLimit() correction.Params {
	f.require(f.read("limit") != "", "Enter the limit")
	if f.read("metric") == correction.MetricSpend {
		return correction.Params{Metric: correction.MetricSpend, Amount: strings.TrimPrefix(f.read("limit"), "$"),
			Window: f.readWindow(), Per: f.read("per"), OnExceed: f.read("on_exceed")}
	}
	limit, err := strconv.ParseInt(cmp.Or(f.read("limit"), "1"), 10, 64)
	if err != nil || limit < 1 {
		f.reject("limit", "Enter a whole number of at least 1.")
	}
	p := correction.Params{Limit: &limit, Metric: f.read("metric"), Per: f.read("per"), OnExceed: f.read("on_exceed")}
	if p.Metric != "concurrent" { // The page then offers no window.
		p.Window = f.readWindow()
	}
	return p
}

func (f *correctionForm) readWindow() correction.Window {
	if f.read("window") == correction.Month.String() {
		return correction.Month
	}
	return correction.Window(f.readDuration("window"))
}

func (f *correctionForm) readFilter() correction.Params {
	filter := &correction.Filter{Direction: f.read("direction"), Action: f.read("on_match"), Detector: correction.DetectorPatterns}
	if f.read("threshold") != "" {
		if filter.Threshold = f.readNumber("threshold"); filter.Threshold <= 0 {
			f.reject("threshold", "Enter a number above 0 and up to 1.")
		}
	}
	lines := f.readLines("text")
	f.require(len(lines) > 0 || f.read("ready") != "" || sensitive.IsDetector(f.read("match")), "Enter the text to match")
	switch f.read("match") {
	case "":
		filter.Patterns = lines
	case "regexp":
		filter.Regexps = lines
	case sensitive.Secrets, sensitive.PersonalData:
		if filter.Detector = f.read("match"); len(lines) > 0 {
			f.reject("text", "Leave this empty, because a built-in detector needs no text.")
		}
	case "like":
		if filter.Detector, filter.Like = correction.DetectorFingerprint, f.read("text"); len(lines) > 1 {
			f.reject("text", "Enter the ID of one request, case or incident.")
		}
		f.require(f.read("for")+f.read("duration") != "", "Choose a duration of at most 30 days")
	case "classifier":
		if filter.Detector = f.read("text"); len(lines) > 1 {
			f.reject("text", "Enter the name of one classifier.")
		}
	default:
		f.reject("match", "Select plain text, a regular expression, a classifier or a built-in detector.")
	}
	filter.In, filter.Arguments, filter.HoldFor = f.readList("in"), f.readList("arguments"), f.readDuration("hold_for")
	if f.read("match") == "classifier" {
		filter.OnError = f.read("on_error")
	}
	if filter.ReviewsSessions() {
		filter.Lag = f.readLag()
		if f.read("match") != "classifier" {
			f.reject("match", "Select “Classifier name”, because a session filter needs a model that reviews the steps.")
		}
	}
	p := correction.Params{Filter: filter}
	if err := ready.Use(&p, f.readList("ready")); err != nil {
		f.reject("ready", err.Error()+".")
	}
	return p
}

func (f *correctionForm) readScope() correction.Scope {
	s := f.readDimensions(scopeFields...)
	s.All, s.When = f.read("all") != "", f.read("when")
	return s
}

// readExceptions exempts the callers that match any one of the fields.
func (f *correctionForm) readExceptions() (except *correction.Scope) {
	for _, x := range correctionFields.Exceptions {
		switch s := f.readDimensions(x); {
		case s.HasOnly(0):
		case except == nil:
			except = &s
		default:
			except.Or = append(except.Or, s)
		}
	}
	return except
}

func (f *correctionForm) readDimensions(fields ...correctionField) (s correction.Scope) {
	for _, x := range fields {
		if x.Dimension == 0 {
			continue
		}
		values := s.Values(x.Dimension)
		for _, value := range f.readList(x.Name) {
			if strings.Contains(value, order.HiddenSecret) {
				f.reject(x.Name, "This looks like the secret of an API key. Remove it, and enter the key’s ID under “API keys”.")
			}
			*values = append(*values, x.Prefix+value)
		}
	}
	return s
}

func (f *correctionForm) read(name string) string {
	return cmp.Or(strings.TrimSpace(f.Get(name)), correctionFieldsByName[name].defaultValue())
}

func (f *correctionForm) readNumber(name string) float64 {
	n, err := strconv.ParseFloat(f.read(name), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		f.reject(name, "Enter a number.")
		return 0
	}
	return n
}

func (f *correctionForm) readDuration(name string) correction.Duration {
	if f.read(name) == "" {
		return 0
	}
	d, err := correction.ParseDuration(f.read(name))
	if err != nil || d <= 0 {
		f.reject(name, "Enter a duration such as 90m, 2h or 7d.")
	}
	return d
}

func (f *correctionForm) readLines(name string) (lines []string) {
	for line := range strings.Lines(f.Get(name)) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// readList splits a field at its commas. As in the CLI, a value in double quotes may contain commas.
func (f *correctionForm) readList(name string) (values []string) {
	for rest := f.read(name); rest != ""; rest = strings.TrimSpace(rest) {
		value, after, _ := strings.Cut(rest, ",")
		if value = strings.TrimSpace(value); rest[0] == '"' {
			quoted, err := strconv.QuotedPrefix(rest)
			if after = strings.TrimSpace(rest[len(quoted):]); err != nil || after != "" && after[0] != ',' {
				f.reject(name, "Put double quotes around a whole value, and commas between values.")
				return nil
			}
			value, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it.
		}
		if rest = after; value != "" {
			values = append(values, value)
		}
	}
	if len(values) == 0 && f.read(name) != "" { // Ignoring the field would widen the scope.
		f.reject(name, "Enter a value, or clear the field.")
	}
	return values
}

// setList is the inverse of readList.
func (f *correctionForm) setList(name string, values []string) {
	var written []string
	for _, value := range values {
		if quoted := strconv.Quote(value); quoted != `"`+strings.TrimSpace(value)+`"` || strings.Contains(value, ",") {
			value = quoted
		}
		if value != "" {
			written = append(written, value)
		}
	}
	f.Set(name, strings.Join(written, ", "))
}

func (f *correctionForm) require(given bool, instruction string) {
	if !given {
		f.Missing = cmp.Or(f.Missing, instruction)
	}
}

func (f *correctionForm) reject(name, why string) {
	if label := correctionFieldsByName[name].Label; label != "" {
		why = label + ": " + why
	}
	if f.Wrong == "" {
		f.Wrong, f.wrongField = why, name
	}
}

// Action returns the selected action, or the zero value.
func (f *correctionForm) Action() correctionAction {
	for _, action := range correctionActions {
		if action.Name == f.Get("do") {
			return action
		}
	}
	return correctionAction{}
}

func (f *correctionForm) isEdited(x correctionField) bool { return f.read(x.Name) != x.defaultValue() }

// Edited reports whether any of the fields differs from its default.
func (f *correctionForm) Edited(fields []correctionField) bool {
	return slices.ContainsFunc(fields, f.isEdited)
}

// Unapplied returns the labels of the actions that have values but are not selected.
func (f *correctionForm) Unapplied() (labels []string) {
	for _, action := range correctionActions {
		if action.Name != f.Get("do") && f.Edited(action.listFields()) {
			labels = append(labels, action.Label)
		}
	}
	return labels
}

// digestRequest identifies what a preview showed. It leaves out the texts that cannot change the impact, so that
// typing them needs no new preview.
func (f *correctionForm) digestRequest(n api.NewCorrection) (string, error) {
	n.Reason, n.PublicReason, n.Ticket = "", "", ""
	data, err := json.Marshal(n, json.Deterministic(true))
	sum := sha256.Sum256(append(data, strings.Join(slices.Concat(f.Unapplied(), f.Values[orgUsersField]), ",")...))
	return hex.EncodeToString(sum[:]), err
}

// hasDigest reports whether the form describes the correction that a preview showed.
func (f *correctionForm) hasDigest(previewed string) bool {
	n, ok := f.buildRequest()
	digest, err := f.digestRequest(n)
	return ok && err == nil && digest == previewed
}
