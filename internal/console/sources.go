package console

import "andon/internal/ops"

func (v *visit) showSources() error {
	list, err := fetch(v, ops.Call(ops.ListUsageSources).With("since", v.r.URL.Query().Get("since")))
	if err != nil {
		return err
	}
	return v.show("sources", "models", "Usage sources", &list)
}
