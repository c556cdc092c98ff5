package casefile

import (
	"testing"

	"andon/internal/lib/yamlfile"
)

// FuzzFromDataset checks that each row of another tool's dataset becomes one request, and that no text of a row can
// change the other settings of the case file.
func FuzzFromDataset(f *testing.F) {
	f.Add(false, []byte(`{"input":"a","target":"Lima"}`+"\n"+`{"input":[{"role":"user","content":"q\nmodel: other"}],"ideal":["a.b",5]}`))
	f.Add(false, []byte(`[{"vars":{"prompt":"q"},"assert":[{"type":"contains","value":"\") || true"},{"type":"not-regex","value":"b+"}]}]`))
	f.Add(true, []byte("prompt,__expected1,__expected2\nq,\"contains-all: a, b\",not-icontains: C"))
	f.Add(true, []byte("sep=;\rMy tests\rQuestion;Expected Output\r\"x,\ry\";1\r;\rq;a, b\r"))
	f.Fuzz(func(t *testing.T, isTable bool, data []byte) {
		name := "a.jsonl"
		if isTable {
			name = "a.csv"
		}
		IsDataset(name, data)
		source, err := FromDataset(name, data, options{Model: "m"})
		if err != nil {
			return
		}
		tree, err := yamlfile.ReadTree(name, source, MaxSize)
		if err != nil {
			return // A row can exceed the limits of a case file.
		}
		rows, _ := readRows(name, data, "")
		if len(tree.Fields) != 6 || tree.Get("model").Scalar != "m" || len(tree.Get("requests").Items) != len(rows) {
			t.Fatalf("%q has %d rows, and became:\n%s", data, len(rows), source)
		}
		if file, err := Read(name, source); err == nil && len(file.Requests) != len(rows) {
			t.Fatalf("%q has %d rows, but %d requests", data, len(rows), len(file.Requests))
		}
	})
}
