// server ADDRESS: a small JSON service. Each request changes one of 100,000 records in memory.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math/rand"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

type record struct {
	Client string
	Visits int
	Seen   time.Time
}

func main() {
	var lock sync.Mutex
	records := make([]record, 100000)
	listener, err := net.Listen("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr())
	log.Fatal(http.Serve(listener, http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		lock.Lock()
		index := rand.Intn(len(records))
		changed := record{request.RemoteAddr, records[index].Visits + 1, time.Now()}
		records[index] = changed
		lock.Unlock()
		json.NewEncoder(response).Encode(changed)
	})))
}
