import com.zaxxer.hikari.HikariDataSource;
import java.io.File;
import java.sql.Connection;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import javax.persistence.*;
import org.hibernate.LockOptions;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.Configuration;
import org.hibernate.criterion.Order;

/** The store of orms_test.go in Hibernate on HikariCP. Autocommit is off, and browsing is a read-only transaction. */
public class Store {
    @MappedSuperclass
    public static class Row {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) int id;
    }

    @Entity(name = "articles") @org.hibernate.annotations.Proxy(lazy = false)
    public static class Article extends Row { int shipped; }

    @Entity(name = "buyers") @org.hibernate.annotations.Proxy(lazy = false)
    public static class Buyer extends Row { int paid; }

    @Entity(name = "sales") @org.hibernate.annotations.Proxy(lazy = false)
    public static class Sale extends Row { String tag; int total; }

    @Entity(name = "parcels") @org.hibernate.annotations.Proxy(lazy = false)
    public static class Parcel extends Row { String tag; int sale_id; }

    final HikariDataSource pool = new HikariDataSource();
    final SessionFactory sessions;

    Store() {
        pool.setJdbcUrl("jdbc:mariadb://%s:%s/%s?useServerPrepStmts=true&assureReadOnly=true&allowPublicKeyRetrieval=true"
            .formatted(setting("HOST"), setting("PORT"), setting("DATABASE")));
        pool.setUsername(setting("USER"));
        pool.setPassword(setting("PASSWORD"));
        pool.setMaximumPoolSize(6);
        pool.setAutoCommit(false);
        Configuration mapping = new Configuration().setProperty("hibernate.dialect", org.hibernate.dialect.MySQL5InnoDBDialect.class.getName());
        mapping.setProperty("javax.persistence.validation.mode", "none");
        List.of(Article.class, Buyer.class, Sale.class, Parcel.class).forEach(mapping::addAnnotatedClass);
        sessions = mapping.buildSessionFactory();
    }

    static String setting(String name) { return System.getenv("STORE_" + name); }

    static int below(int n) { return ThreadLocalRandom.current().nextInt(n); }

    static void think(Session session) throws InterruptedException {
        session.flush();
        Thread.sleep(40);
    }

    static int sell(Session session, String tag, int total) {
        Sale sale = new Sale();
        sale.tag = tag;
        sale.total = total;
        session.persist(sale);
        for (int i = 0; i < 2 * total; i++) {
            Parcel parcel = new Parcel();
            parcel.tag = tag;
            parcel.sale_id = sale.id;
            session.persist(parcel);
        }
        return sale.id;
    }

    static int checkout(Session session, String tag) throws InterruptedException {
        Article article = (Article) session.get(Article.class, below(50) + 1);
        think(session);
        Buyer buyer = (Buyer) session.get(Buyer.class, below(200) + 1, LockOptions.UPGRADE);
        buyer.paid++;
        think(session);
        int id = sell(session, tag, 1);
        think(session);
        session.createSQLQuery("UPDATE articles SET shipped = shipped + 1 WHERE id = :id").setParameter("id", article.id).executeUpdate();
        think(session);
        return id;
    }

    static int browse(Session session) throws InterruptedException {
        session.createCriteria(Sale.class).setMaxResults(10).addOrder(Order.desc("id")).list();
        think(session);
        session.createCriteria(Parcel.class).setMaxResults(10).addOrder(Order.desc("id")).list();
        think(session);
        return 0;
    }

    String serve(String kind, String tag) {
        try (Connection connection = pool.getConnection()) {
            connection.setReadOnly(kind.equals("browse"));
            Session session = sessions.openSession(connection);
            session.beginTransaction();
            int id = switch (kind) {
                case "checkout" -> checkout(session, tag);
                case "browse" -> browse(session);
                default -> sell(session, tag, 0);
            };
            session.getTransaction().commit();
            session.close();
            return String.valueOf(id);
        } catch (Exception error) {
            return ("0 " + error + ": " + error.getCause()).replace('\n', ' ');
        }
    }

    void clerk(String name) {
        for (int n = 0; !new File(setting("STOP")).exists(); n++) {
            if (!new File(setting("OPEN")).exists()) {
                LockSupport.parkNanos(100_000_000);
                continue;
            }
            String kind = List.of("checkout", "browse", "sample").get(below(3)), tag = name + "." + n;
            long start = System.currentTimeMillis();
            String result = serve(kind, tag);
            System.out.println(kind + " " + tag + " " + start + " " + System.currentTimeMillis() + " " + result);
        }
    }

    public static void main(String[] arguments) {
        Store store = new Store();
        for (String name : "0 1 2 3 4 5".split(" ")) {
            new Thread(() -> store.clerk(name)).start();
        }
    }
}
