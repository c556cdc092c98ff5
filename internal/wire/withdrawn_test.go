package wire

import "testing"

func TestIsWithdrawal(t *testing.T) {
	for body, want := range map[string]bool{
		`{"error":{"type":"invalid_request_error","code":"model_not_found"}}`: true,
		`{"error":{"code":"DeploymentNotFound"}}`:                             true,
		`{"error":{"code":"404"}}`:                                            true,
		`{"type":"error","error":{"type":"not_found_error"}}`:                 true,
		`[{"error":{"code":404,"status":"NOT_FOUND"}}]`:                       true,
		`{"error":{"message":"model_not_found","code":null}}`:                 false,
		`<html>404</html>`: false,
		``:                 false,
	} {
		if b := []byte(body); IsWithdrawal(404, b) != want || IsWithdrawal(400, b) || !IsWithdrawal(410, b) {
			t.Errorf("%s: want %v with status 404, false with 400 and true with 410", body, want)
		}
	}
}

func TestRefersToStored(t *testing.T) {
	for body, want := range map[string]bool{
		`{"input":[{"content":[{"type":"input_file","file_id":"file-1"}]}]}`:       true,
		`{"tools":[{"vector_store_ids":["vs_1"]}]}`:                                true,
		`{"contents":[{"parts":[{"fileData":{"fileUri":"files/a"}}]}]}`:            true,
		`{"tools":[{"parameters":{"properties":{"file_id":{"type":"string"}}}}]}`:  false,
		`{"messages":[{"content":[{"type":"tool_use","input":{"file_id":"7"}}]}]}`: false,
	} {
		if new(Envelope).RefersToStored([]byte(body)) != want {
			t.Errorf("%s: want %v", body, want)
		}
	}
}
