package correction

import (
	"cmp"
	"fmt"
	"maps"
	"regexp/syntax"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"andon/internal/lib/words"
)

// checkName checks a short text that names something.
func checkName(field, s string, most int) *FieldError {
	switch {
	case s == "":
		return wrong(field, "The value must not be empty.")
	case len(s) > most:
		return wrong(field, fmt.Sprintf("The value has %d bytes. Shorten it to at most %d.", len(s), most))
	case !utf8.ValidString(s):
		return wrong(field, "The value is not valid UTF-8.")
	}
	return nil
}

func (c *Correction) checkAccess() *FieldError {
	p := &c.Params
	if err := oneOf("params.mode", "mode", p.Mode, accesses); err != nil {
		return err
	}
	if p.Linked == nil {
		return nil
	}
	switch {
	case p.Mode != "block":
		return wrong("params.linked", "Only a block can extend to linked callers. Remove this parameter from the allowlist.")
	case len(p.Linked) == 0 || len(p.Linked) > MaxLinked:
		return wrong("params.linked", fmt.Sprintf(`The block links callers by %d names, but it takes 1 to %d. Each must be "org" or the name of an attribute.`, len(p.Linked), MaxLinked))
	case !c.Scope.linkable():
		return wrong("scope", "To block linked callers, the scope must name the users, API keys, organizations or attributes to start from.", linkableNames...)
	}
	for i, name := range p.Linked {
		field := fmt.Sprintf("params.linked[%d]", i)
		if err := checkName(field, name, MaxValueBytes); err != nil {
			return err
		}
		if strings.Contains(name, "=") {
			return wrong(field, words.QuoteInput(name)+` includes a value. To link callers, give only "org" or the name of an attribute, such as "device".`)
		}
		if slices.Contains(p.Linked[:i], name) {
			return wrong(field, words.QuoteInput(name)+" is listed twice. Remove the duplicate.")
		}
	}
	return nil
}

// linkableNames are the dimensions by which accounts can be linked.
var linkableNames = []string{"orgs", "users", "keys", "attributes"}

func (s *Scope) linkable() bool {
	return len(s.Orgs)+len(s.Users)+len(s.Keys)+len(s.Attributes) > 0
}

// checkKept checks the fields that the control plane sets.
func (c *Correction) checkKept() *FieldError {
	if len(c.Links) > 0 && len(c.Params.Linked) == 0 {
		return wrong("links", "Only a block with params.linked can have links to other callers.")
	}
	if len(c.Links) > MaxLinks {
		return wrong("links", fmt.Sprintf("The block has %d links to other callers, but the maximum is %d.", len(c.Links), MaxLinks))
	}
	for i, l := range c.Links {
		if err := checkValue(fmt.Sprintf("links[%d]", i), dimAttribute, l); err != nil {
			return err
		}
	}
	if len(c.Acknowledged) > 0 && c.Params.Action != acknowledge {
		return wrong("acknowledged", "Only a use case restriction with action acknowledge can have acknowledgements.")
	}
	if len(c.Acknowledged) > MaxAcknowledged {
		return wrong("acknowledged", fmt.Sprintf("The correction has %d acknowledgements, but the maximum is %d.", len(c.Acknowledged), MaxAcknowledged))
	}
	for i, a := range c.Acknowledged {
		if err := checkName(fmt.Sprintf("acknowledged[%d]", i), a, len(keyPrefix)+MaxValueBytes); err != nil {
			return err
		}
	}
	return nil
}

// keyPrefix is the prefix of a key's id in Correction.Acknowledged.
const keyPrefix = "key:"

func (c *Correction) checkUse() *FieldError {
	p := &c.Params
	if p.UseCase == "" {
		return wrong("params.use_case", `Specify the use case to prohibit, such as "medical/diagnosis".`)
	}
	if err := checkValue("params.use_case", dimNode, p.UseCase); err != nil {
		return err
	}
	if p.Basis != "" {
		if err := oneOf("params.basis", "basis", p.Basis, bases); err != nil {
			return err
		}
	}
	if p.Action != "" {
		if err := oneOf("params.action", "action", p.Action, actions); err != nil {
			return err
		}
	}
	switch ack := p.Action == acknowledge; {
	case ack && p.Basis == inferred:
		return wrong("params.action", "Callers can acknowledge only a use case that they declare. For a use case that a classifier infers, use action block.", "block")
	case ack && p.AcknowledgeBy.IsZero():
		return wrong("params.acknowledge_by", `Specify the deadline by which callers must acknowledge the restriction, such as "2026-11-23T15:04:05Z".`)
	case !ack && !p.AcknowledgeBy.IsZero():
		return wrong("params.acknowledge_by", "A deadline applies only with action acknowledge. Remove the deadline, or change the action.")
	}
	if p.Basis != inferred {
		switch {
		case p.Detector != "":
			return wrong("params.detector", "A detector applies only with basis inferred. Remove the detector, or change the basis.")
		case p.Threshold != 0:
			return wrong("params.threshold", "A threshold applies only if a classifier infers the use case. Remove the threshold, or use basis inferred.")
		}
		return nil
	}
	if p.Detector == "" {
		return wrong("params.detector", "To infer a use case, specify a classifier from the gateway.detectors setting.")
	}
	if p.Detector == DetectorPatterns {
		return wrong("params.detector", "Patterns cannot recognize a use case. Specify a classifier, or create a filter instead.")
	}
	if err := checkName("params.detector", p.Detector, MaxValueBytes); err != nil {
		return err
	}
	return checkThreshold("params.threshold", p.Threshold)
}

// checkThreshold checks a score; 0 means that none is given.
func checkThreshold(field string, t float64) *FieldError {
	if !(t >= 0 && t <= 1) {
		return wrong(field, fmt.Sprintf("The threshold is %v, but it must be above 0 and at most 1. Omit it to use %v.", t, DefaultThreshold))
	}
	return nil
}

func (c *Correction) checkCapability(direct bool) *FieldError {
	p := &c.Params
	given := 0
	for _, is := range []bool{p.Disables(), p.Clamp != nil, p.Filter != nil, p.Pin != "", p.Instruct != nil} {
		if is {
			given++
		}
	}
	if p.Ready != nil && given <= 1 {
		return p.checkReady(direct)
	}
	if given != 1 {
		detail := "The correction has no effect. Specify one of disable, clamp, filter, pin or instruct."
		if given > 1 {
			detail = "The correction has more than one effect. Create a separate correction for each."
		}
		return wrong("params", detail, capabilities...)
	}
	switch {
	case p.Disables():
		return p.checkDisabled(direct)
	case p.Clamp != nil:
		return checkClamp(p.Clamp)
	case p.Filter != nil:
		return p.Filter.check(direct)
	case p.Instruct != nil:
		return p.Instruct.check()
	}
	if len(c.Scope.Models) == 0 {
		return wrong("scope.models", "Specify the model whose version you want to pin.")
	}
	return checkName("params.pin", p.Pin, MaxValueBytes)
}

func checkDisable(names []string, direct bool) *FieldError {
	if len(names) == 0 {
		return wrong("params.disable", "Specify at least one feature or tool to disable.", disableNames...)
	}
	if direct && len(names) > MaxValues {
		return wrong("params.disable", fmt.Sprintf("The correction disables %d features and tools, but the maximum is %d.", len(names), MaxValues))
	}
	for i, name := range names {
		if tool, ok := strings.CutPrefix(name, toolPrefix); ok {
			if err := checkName("", tool, MaxToolName); err != nil {
				return wrong(fmt.Sprintf("params.disable[%d]", i), "The tool name after \"tool:\" is not valid. "+err.Detail)
			}
			continue
		}
		if err := oneOf("", "feature", name, featureNames); err != nil {
			err.Field, err.Allowed = fmt.Sprintf("params.disable[%d]", i), disableNames
			return err
		}
	}
	return nil
}

func checkClamp(given map[string]float64) *FieldError {
	if len(given) == 0 {
		return wrong("params.clamp", "Specify at least one value to cap.", clampNames...)
	}
	known := 0
	for i := range clamps {
		c := &clamps[i]
		n, ok := given[c.Name]
		if !ok {
			continue
		}
		if known++; c.holds(n) {
			continue
		}
		hint := ""
		if n < c.min || c.open && n == c.min {
			hint = " To refuse all requests, use a block or a stop instead."
		}
		return wrong("params.clamp."+c.Name, fmt.Sprintf("A cap of %v is out of range. Use %s.%s", n, c.bounds(), hint))
	}
	if known < len(given) {
		for _, name := range slices.Sorted(maps.Keys(given)) {
			if err := oneOf("params.clamp", "clamp", name, clampNames); err != nil {
				return err
			}
		}
	}
	return nil
}

// check validates a filter. Package detect checks whether the regular expressions match text of
// bounded length.
func (f *Filter) check(direct bool) *FieldError {
	if err := oneOf("params.filter.direction", "direction", f.Direction, directions); err != nil {
		return err
	}
	if f.Detector == "" {
		return wrong("params.filter.detector", `The filter needs a detector. Use "patterns", "secrets", "personal-data", or a classifier from the gateway.detectors setting.`)
	}
	if err := checkName("params.filter.detector", f.Detector, MaxValueBytes); err != nil {
		return err
	}
	if err := oneOf("params.filter.action", "action", f.Action, filterActions); err != nil {
		return err
	}
	if f.Like != "" || f.Fingerprint != "" {
		return cmp.Or(f.checkLike(), f.checkParts())
	}
	if err := f.checkParts(); err != nil {
		return err
	}
	if f.Detector == DetectorPatterns {
		return f.checkPatterns(direct)
	}
	switch {
	case f.Patterns != nil:
		return wrong("params.filter.patterns", `A filter that uses a classifier cannot have patterns. Remove them, or use the detector "patterns".`)
	case f.Regexps != nil:
		return wrong("params.filter.regexps", `A filter that uses a classifier cannot have regular expressions. Remove them, or use the detector "patterns".`)
	case f.Exact:
		return wrong("params.filter.exact", `Exact matching applies only to patterns. Remove it from this filter, which uses a classifier.`)
	case f.Action == redact && !f.locatesMatches():
		return wrong("params.filter.action", `A classifier cannot tell which words to redact. Use patterns, or choose another action.`, without(filterActions, redact)...)
	}
	if f.OnError != "" {
		if err := oneOf("params.filter.on_error", "value for on_error", f.OnError, onErrors); err != nil {
			return err
		}
	}
	return checkThreshold("params.filter.threshold", f.Threshold)
}

func (f *Filter) checkPatterns(direct bool) *FieldError {
	switch {
	case f.Threshold != 0:
		return wrong("params.filter.threshold", "A threshold applies only to a classifier. Remove it from this filter, which uses patterns.")
	case f.OnError != "":
		return wrong("params.filter.on_error", "Error handling applies only to a classifier. Remove it from this filter, which uses patterns.")
	case len(f.Patterns)+len(f.Regexps) == 0:
		return wrong("params.filter", `The filter has nothing to match. Add at least one pattern or regular expression.`, "patterns", "regexps")
	}
	for _, l := range []struct {
		name       string
		values     []string
		most, size int
	}{{"patterns", f.Patterns, MaxPatterns, MaxPatternBytes}, {"regexps", f.Regexps, MaxRegexps, MaxRegexpBytes}} {
		field := "params.filter." + l.name
		if l.values != nil && len(l.values) == 0 {
			return wrong(field, "The list is empty. Add a value, or omit the field.")
		}
		if direct && len(l.values) > l.most {
			return wrong(field, fmt.Sprintf("The filter has %d patterns of this type, but the maximum is %d.", len(l.values), l.most))
		}
		for i, v := range l.values {
			if err := checkName(fmt.Sprintf("%s[%d]", field, i), v, l.size); err != nil {
				return err
			}
		}
	}
	for i, v := range f.Regexps {
		if _, err := syntax.Parse(v, syntax.Perl); err != nil {
			return wrong(fmt.Sprintf("params.filter.regexps[%d]", i), "The value is not a valid RE2 regular expression ("+oneLine(err.Error())+").")
		}
	}
	return nil
}

func without(words []string, word string) []string {
	return slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w == word })
}

func (c *Correction) checkRate() *FieldError {
	p := &c.Params
	if err := oneOf("params.metric", "metric", p.Metric, metrics); err != nil {
		return err
	}
	if err := p.checkMaximum(); err != nil {
		return err
	}
	w := time.Duration(p.Window)
	switch {
	case p.Metric == "concurrent" && w != 0:
		return wrong("params.window", "A limit on concurrent requests has no time window. Remove the window.")
	case p.Metric != "concurrent" && w == 0:
		return wrong("params.window", "The rate limit needs a time window from 1s to 31d, or month.")
	case p.Metric != "concurrent" && p.Window != Month && (w < MinWindow || w > MaxWindow):
		return wrong("params.window", w.String()+" is out of range. The time window of a rate limit must be from 1s to 31d, or month.")
	}
	if p.Per != "" {
		if err := oneOf("params.per", "value for per", p.Per, pers); err != nil {
			return err
		}
		if own := counted[p.Metric]; own == p.Per {
			return wrong("params.per", "A limit on "+p.Metric+" per "+own+" has no effect, because that count is always one. Count per something else, such as org.", without(pers, own)...)
		}
	}
	if p.OnExceed != "" {
		return oneOf("params.on_exceed", "value for on_exceed", p.OnExceed, onExceeds)
	}
	return nil
}
