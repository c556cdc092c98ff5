package detect

import (
	"errors"
	"strings"
	"testing"
)

func TestNewClassifier_NamesTheInvalidSetting(t *testing.T) {
	t.Parallel()
	guard := func(format, category, policy string) func(*Config) {
		return func(c *Config) {
			c.Format = format
			c.Category = category
			c.Policy = policy
		}
	}
	labels := func(path, category string) func(*Config) {
		return func(c *Config) {
			*c = Config{Type: Classification, URL: c.URL + path, Model: c.Model, Category: category}
		}
	}
	for name, tc := range map[string]struct {
		change func(c *Config)
		field  string // "": the configuration is valid
	}{
		"https":                        {func(c *Config) { c.URL = "https://127.0.0.1" }, ""},
		"an unparsable URL":            {func(c *Config) { c.URL = "http://[" }, "url"},
		"no host":                      {func(c *Config) { c.URL = "http:///v1" }, "url"},
		"a fragment":                   {func(c *Config) { c.URL += "#top" }, "url"},
		"a key of visible ASCII":       {func(c *Config) { c.Key = "!~" }, ""},
		"a key with a blank":           {func(c *Config) { c.Key = "a b" }, "key"},
		"a key beyond ASCII":           {func(c *Config) { c.Key = "clé" }, "key"},
		"the longest policy":           {func(c *Config) { c.Policy = strings.Repeat("x", MaxPolicy) }, ""},
		"a policy that is not UTF-8":   {func(c *Config) { c.Policy = "\xff" }, "policy"},
		"a negative timeout":           {func(c *Config) { c.Timeout = -1 }, "timeout"},
		"a format for moderation":      {func(c *Config) { c.Type, c.Policy, c.Format = Moderation, "", llamaGuard }, "format"},
		"an unknown format":            {guard("other", "", ""), "format"},
		"a category without a format":  {guard("", "S1", "recipes"), "category"},
		"Llama Guard with a code":      {guard(llamaGuard, "S1", ""), ""},
		"Llama Guard with a name":      {guard(llamaGuard, "Violent", ""), "category"},
		"Llama Guard with a policy":    {guard(llamaGuard, "", "recipes"), "policy"},
		"Qwen3Guard with a name":       {guard(qwen3Guard, "violent", ""), ""},
		"Qwen3Guard with a code":       {guard(qwen3Guard, "S1", ""), "category"},
		"Qwen3Guard with a policy":     {guard(qwen3Guard, "", "recipes"), "policy"},
		"ShieldGemma with a policy":    {guard(shieldGemma, "", "recipes"), ""},
		"ShieldGemma with a category":  {guard(shieldGemma, "harm", ""), "category"},
		"Granite with any category":    {guard(graniteGuardian, "other", ""), ""},
		"Granite with a policy":        {guard(graniteGuardian, "", "recipes"), "policy"},
		"Granite 4 with a category":    {guard(granite4, "harm", ""), ""},
		"Granite 4 with another":       {guard(granite4, "other", ""), "category"},
		"Granite 4 with both":          {guard(granite4, "harm", "recipes"), "category"},
		"a safeguard without a policy": {guard(ossSafeguard, "", " "), "policy"},
		"a label":                      {labels("/predict", "INJECTION"), ""},
		"no label":                     {labels("/predict", ""), "category"},
		"a label in place of an index": {labels("/classify", "INJECTION"), "category"},
	} {
		c := Config{Type: Chat, URL: "http://127.0.0.1", Model: "judge", Policy: "recipes"}
		tc.change(&c)
		_, err := NewClassifier(c)
		if got := findField(err); got != tc.field {
			t.Errorf("%s: got %v, want an error in %q", name, err, tc.field)
		}
	}
	for format, want := range map[string]bool{graniteGuardian: true, llamaGuard: false} {
		err := Config{Type: Chat, Format: format, Policy: "recipes"}.CheckFormat()
		if strings.Contains(err.Detail, granite4) != want {
			t.Errorf("%s: only Granite Guardian's error should suggest its next release: %v", format, err)
		}
	}
}

// findField returns the field that an error is about, or "" without an error.
func findField(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Field
	}
	return ""
}

func TestExplainUnknownCategory(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		format, category string
		model            string // that the warning names; "": there is none
	}{
		{llamaGuard, "", ""},
		{llamaGuard, "S14", ""},
		{llamaGuard, "S15", "Llama Guard"},
		{graniteGuardian, "harm", ""},
		{graniteGuardian, "groundedness", ""},
		{graniteGuardian, "recipes", "Granite Guardian"},
		{qwen3Guard, "Violent", ""},
	} {
		warning := Config{Format: tc.format, Category: tc.category}.ExplainUnknownCategory()
		if model, _, _ := strings.Cut(warning, " has no category"); model != tc.model {
			t.Errorf("%s with the category %q: got %q", tc.format, tc.category, warning)
		}
	}
}
