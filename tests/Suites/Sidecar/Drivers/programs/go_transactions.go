// go_transactions ID: commits the row ID-kept in orders, and no other row.
package main

import (
	"database/sql"
	"log"
	"os"

	_ "github.com/lib/pq"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func insert(db *sql.DB, id string) *sql.Tx {
	tx, err := db.Begin()
	check(err)
	statement, err := tx.Prepare("INSERT INTO ledger (id) VALUES ($1)")
	check(err)
	_, err = statement.Exec(id)
	check(err)
	return tx
}

func main() {
	db, err := sql.Open("postgres", "dbname=orders sslmode=disable") // The rest is in the environment.
	check(err)
	check(insert(db, os.Args[1]+"-kept").Commit())
	check(insert(db, os.Args[1]+"-undone").Rollback())
	check(db.Close())
}
