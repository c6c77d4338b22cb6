// The shop's interface in Go. It keeps its orders in memory and in files that it closes after each change. It exits if
// the two ever differ.
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"strings"
	"sync"
	"syscall"
)

var (
	turn     sync.Mutex
	orders   string
	count    int
	identity os.FileInfo
)

func check(err error) {
	if err != nil {
		log.Output(2, "WRONG: "+err.Error())
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func appendLine(line string) {
	file := must(os.OpenFile("orders", os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600))
	must(file.WriteString(line))
	check(file.Close())
}

func directory(number int) string {
	return fmt.Sprint("state-", number)
}

func compare() {
	if string(must(os.ReadFile("orders"))) != orders ||
		string(must(os.ReadFile(directory(count)+"/count"))) != fmt.Sprint(count) {
		log.Fatal("WRONG: the files differ from the memory")
	}
	if !os.SameFile(identity, must(os.Stat("orders"))) {
		log.Fatal("WRONG: the file has another identity")
	}
}

func storeCount() {
	check(os.Mkdir(directory(count), 0o700))
	check(os.WriteFile("draft", []byte(fmt.Sprint(count)), 0o600))
	check(os.Rename("draft", directory(count)+"/count"))
	check(os.RemoveAll(directory(count - 1)))
}

func serve(response http.ResponseWriter, request *http.Request) {
	turn.Lock()
	defer turn.Unlock()
	compare()
	if request.Method != http.MethodPost {
		fmt.Fprint(response, orders)
		return
	}
	count++
	line := fmt.Sprintln(path.Base(request.URL.Path), count)
	orders += line
	switch count % 10 {
	case 3:
		check(exec.Command("/proc/self/exe", line).Run())
	case 7:
		check(exec.Command("sh", "-c", `"$0" "$1"; true`, must(os.Executable()), line).Run())
	default:
		appendLine(line)
	}
	storeCount()
	fmt.Fprintln(response, count)
}

func main() {
	if len(os.Args) > 1 {
		appendLine(os.Args[1])
		return
	}
	for _, name := range strings.Fields(os.Getenv("SOCKETS")) {
		check(must(net.Dial("unix", name)).Close())
	}
	appendLine("")
	storeCount()
	identity = must(os.Stat("orders"))
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM) // one thread then blocks nearly all signals
	go func() { check(http.ListenAndServe("127.0.0.1:8080", http.HandlerFunc(serve))) }()
	<-stop
}
