class CreateArticles < ActiveRecord::Migration[6.1]
  def change
    create_table :articles do |t|
      t.string :title, null: false
    end
    up_only { execute "INSERT INTO articles (title) VALUES ('First'), ('Second')" }
  end
end
