package rating

import (
	"encoding/json/v2"
	"testing"
)

func FuzzList(f *testing.F) {
	f.Add(`{"request":"chatcmpl-1","rating":"bad"}`)
	f.Add(`{"ratings":[{"request":" r-1 ","rating":"good","name":"judge"},{"request":"r-2","rating":"bad"}]}`)
	f.Add(`{"request":"a\u0000","rating":"bad","name":"A:b","ratings":[]}`)
	f.Fuzz(func(t *testing.T, text string) {
		var body Ratings
		if json.Unmarshal([]byte(text), &body) != nil {
			return
		}
		all, wrong := body.List()
		if wrong != "" {
			return
		}
		if len(all) == 0 || len(all) > MaxBatch {
			t.Errorf("%d ratings are accepted", len(all))
		}
		for _, sent := range all {
			if got, ok := ReadData(sent.Data()); !ok || got != sent || len(sent.Request) > maxIDBytes {
				t.Errorf("%+v arrives as %+v", sent, got)
			}
		}
	})
}
