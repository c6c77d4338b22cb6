// Go opens a sql.DB for each transaction, with the token as its user. Usage: ccr-sidecar run -- go run with_go.go ID
// A service takes the token from the header ccr-transaction instead.
package main

import (
	"database/sql"
	"log"
	"os"

	_ "github.com/lib/pq"
)

func insert(database, token, id string) error {
	sidecar := "host=127.0.0.1 sslmode=disable port=" + os.Getenv("PGPORT")
	db, err := sql.Open("postgres", sidecar+" dbname="+database+" user="+token)
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxOpenConns(1) // A transaction has one connection to a database at a time.
	_, err = db.Exec("INSERT INTO ledger (id) VALUES ($1)", id)
	return err
}

func main() {
	for _, database := range []string{"orders", "stock"} {
		if err := insert(database, os.Getenv("CCR_TOKEN"), os.Args[1]); err != nil {
			log.Fatal(err)
		}
	}
}
