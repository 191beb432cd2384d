// Prints the silo of each actor, and again whenever the routes change.
//
// usage: route TRACKER-URL ACTOR-TYPE ACTOR-ID...; docs/reference/routing.md says how to build it.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/cespare/xxhash"
)

// The default lease: each running silo registers again within this time.
const lease = 15 * time.Second

type routes struct {
	Position struct{ StoreID string }
	Digest   string
	Silos    []struct {
		SiloID  string
		Address string
		Port    int
	}
	Slots [1024]struct{ Silos []int }
}

func (r *routes) siloOf(actorType, actorID string) string {
	indexes := r.Slots[xxhash.Sum64String(actorType+"\x00"+actorID)&1023].Silos
	if len(indexes) == 0 {
		return "none"
	}
	return r.Silos[indexes[0]].SiloID
}

// nextRoutes waits until the routes have another digest, for at most 30 s. With an empty digest, it returns at once.
func nextRoutes(tracker, actorType, digest string) (*routes, error) {
	client := http.Client{Timeout: 40 * time.Second}
	answer, err := client.Get(tracker + "/v1/actor-types/" + url.PathEscape(actorType) + "/routes?caller=example&knownDigest=" + digest)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the tracker answers %s", answer.Status)
	}
	next := &routes{}
	return next, json.NewDecoder(answer.Body).Decode(next)
}

// hasLostSilos says whether the tracker has lost its data between two answers, so that running silos may be missing.
func hasLostSilos(before, after *routes) bool {
	return len(before.Silos) > 0 && before.Position.StoreID != after.Position.StoreID
}

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: route TRACKER-URL ACTOR-TYPE ACTOR-ID...")
	}
	tracker, actorType := os.Args[1], os.Args[2]

	lastAnswer, knownDigest, printedDigest := &routes{}, "", ""
	for {
		next, err := nextRoutes(tracker, actorType, knownDigest)
		if err != nil {
			log.Print(err) // go on with the routes that you have
			time.Sleep(time.Second)
			knownDigest = "" // so that we learn at once whether the tracker still has its data
			continue
		}

		knownDigest = next.Digest
		if hasLostSilos(lastAnswer, next) {
			time.Sleep(lease) // go on with the routes that you have
			knownDigest = ""
		} else if next.Digest != printedDigest {
			printedDigest = next.Digest
			var places []string
			for _, id := range os.Args[3:] {
				places = append(places, id+"="+next.siloOf(actorType, id))
			}
			fmt.Println(strings.Join(places, " "))
		}
		lastAnswer = next
	}
}
