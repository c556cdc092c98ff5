package record

import (
	"testing"

	"andon/correction"
)

func TestProfile_KeepsFormApartFromFeatures(t *testing.T) {
	const optional = correction.SingleTools | correction.Tools
	for form := range formNotChat + 1 {
		call := Call{Form: form, Request: correction.Request{Optional: optional}}
		p, err := readProfile(string(appendProfile(nil, &call, false)))
		if err != nil || p.form != form || p.req.Optional != optional {
			t.Errorf("form %d is read as %+v: %v", form, p, err)
		}
	}
}
