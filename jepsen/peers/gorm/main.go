// Command gorm is the store of jepsen/suites/mirror/orms_test.go in GORM, which saves a sale's parcels by upsert.
package main

import (
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"gorm.io/driver/mysql"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
)

const clerks = 6

// GORM finds the tables and the foreign key by these names.
type (
	Article struct{ ID, Shipped int }
	Buyer   struct{ ID, Paid int }
	Parcel  struct {
		ID, SaleID int
		Tag        string
	}
	Sale struct {
		ID, Total int
		Tag       string
		CreatedAt time.Time
		Parcels   []Parcel
	}
)

// think follows a step, and returns its error.
func think(step *gorm.DB) error {
	time.Sleep(40 * time.Millisecond)
	return step.Error
}

func (s *Sale) checkout(tx *gorm.DB) error {
	article, buyer := Article{ID: rand.N(50) + 1}, Buyer{ID: rand.N(200) + 1}
	if err := think(tx.Take(&article)); err != nil {
		return err
	}
	if err := tx.Clauses(clause.Locking{Strength: clause.LockingStrengthUpdate}).Take(&buyer).Error; err != nil {
		return err
	}
	buyer.Paid++
	if err := think(tx.Save(&buyer)); err != nil {
		return err
	}
	s.Total, s.Parcels = 1, []Parcel{{Tag: s.Tag}, {Tag: s.Tag}}
	if err := think(tx.Create(s)); err != nil {
		return err
	}
	return think(tx.Model(&article).UpdateColumn("shipped", gorm.Expr("shipped + 1")))
}

func (s *Sale) serve(db *gorm.DB) (kind string, _ error) {
	switch rand.N(3) {
	case 0:
		return "checkout", db.Transaction(s.checkout)
	case 1:
		return "sample", db.Create(s).Error
	}
	if err := think(db.Limit(10).Order("id DESC").Find(new([]Sale))); err != nil {
		return "browse", err
	}
	return "browse", think(db.Limit(20).Order("id DESC").Find(new([]Parcel)))
}

func exists(variable string) bool {
	_, err := os.Stat(os.Getenv(variable))
	return err == nil
}

func clerk(db *gorm.DB, name int) {
	for n := 0; !exists("STORE_STOP"); n++ {
		if !exists("STORE_OPEN") {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		sale, start := Sale{Tag: fmt.Sprintf("%d.%d", name, n)}, time.Now()
		kind, err := sale.serve(db)
		result := fmt.Sprint(sale.ID)
		if err != nil {
			result = "0 " + err.Error()
		}
		fmt.Println(kind, sale.Tag, start.UnixMilli(), time.Now().UnixMilli(), result)
	}
}

func main() {
	dsn := os.ExpandEnv("$STORE_USER:$STORE_PASSWORD@tcp($STORE_HOST:$STORE_PORT)/$STORE_DATABASE?parseTime=true")
	db, err := gorm.Open(mysql.Open(dsn), &gorm.Config{Logger: logger.Discard})
	if err != nil {
		log.Fatal(err)
	}
	pool, err := db.DB()
	if err != nil {
		log.Fatal(err)
	}
	pool.SetMaxIdleConns(clerks)
	var working sync.WaitGroup
	for name := range clerks {
		working.Go(func() { clerk(db, name) })
	}
	working.Wait()
}
