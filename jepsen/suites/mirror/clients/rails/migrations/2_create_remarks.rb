class CreateRemarks < ActiveRecord::Migration[6.1]
  def change
    create_table :remarks do |t|
      t.references :article, null: false, foreign_key: true
      t.text :body
      t.timestamps
    end
  end
end
