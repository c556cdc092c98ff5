package console

import "io/fs"

// Style returns the console's style sheet and its font by file name, for pages that are served on
// another address and have to look the same.
func Style() (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, name := range []string{"console.css", "atkinson-next.woff2"} {
		data, err := fs.ReadFile(static, "static/"+name)
		if err != nil {
			return nil, err
		}
		files[name] = data
	}
	return files, nil
}
