// The Go version of plain.js.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
)

type message struct {
	Text string `json:"text"`
}

type request struct {
	ID      uint64  `json:"id"`
	Message message `json:"message"`
}

var leaked []string

func main() {
	requests, results := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	if len(os.Args) > 1 && os.Args[1] == "--describe" {
		results.Encode(map[string]any{"name": "plain", "attempts_max": 1})
		return
	}
	for next := (request{}); requests.Decode(&next) == nil; {
		text := next.Message.Text
		fmt.Println("handling", text)
		for text == "leak" {
			leaked = append(leaked, strings.Repeat(text, 250000))
		}
		results.Encode(map[string]any{"id": next.ID, "send": []message{{strings.ToUpper(text)}}})
	}
}
