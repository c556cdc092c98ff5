package correction

import "testing"

func TestUnknownModel_IsReachedOnlyIfTheScopeIncludesIt(t *testing.T) {
	t.Parallel()
	const include = `{"models":["big"],"unknown":"include"}`
	unknown := Request{ModelUnknown: true, Org: "acme"}
	for _, tc := range []struct {
		name, scope string
		request     Request
		isRefused   bool
	}{
		{"by default", `{"models":["big"]}`, unknown, false},
		{"included", include, unknown, true},
		{"the model itself", include, Request{Model: "big"}, true},
		{"another model", include, Request{Model: "small"}, false},
		{"a request that needs no model", include, Request{}, false},
		{"beside the caller", `{"models":["big"],"orgs":["acme"],"unknown":"include"}`, unknown, true},
		{"beside another caller", `{"models":["big"],"orgs":["globex"],"unknown":"include"}`, unknown, false},
		{"beside a session", `{"models":["big"],"sessions":["s"],"unknown":"include"}`, Request{ModelUnknown: true, Sessions: []string{"s"}}, true},
		{"an exception for a model", onAll + exceptFor + `{"models":["big"]}`, unknown, true},
	} {
		var v Verdict
		compileFields(t, stopOn+tc.scope).Decide(&tc.request, Span{}, &v)
		checkEqual(t, tc.name, !v.Allowed(), tc.isRefused)
	}
}
